package io.floatvalve.rabbitmq;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * A program that publishes until it receives something on its standard input. For each message, it
 * prints the outcome, the latency in milliseconds and the text. It also prints {@code confirmed N}
 * after each 500th confirm, and at the end {@code flushed true} if each message has an outcome.
 */
final class PublishingClient {
  private PublishingClient() {}

  /** The arguments are the address of the broker and the name of the queue. */
  public static void main(String[] args) throws IOException {
    AtomicInteger confirmed = new AtomicInteger();
    try (RabbitMessaging messaging = RabbitMessaging.create(args[0]);
        Publisher<byte[]> publisher =
            messaging.publisher(args[1]).timeout(Duration.ofSeconds(2)).open()) {
      for (int i = 0; System.in.available() == 0; i++) {
        String text = "m-" + i;
        long start = System.nanoTime();
        var unused =
            publisher
                .publishAsync(Message.of(text.getBytes(UTF_8)))
                .thenAccept(
                    outcome -> {
                      long millis = (System.nanoTime() - start) / 1_000_000;
                      System.out.println(outcome.kind() + " " + millis + " " + text);
                      if (outcome.kind() == Kind.CONFIRMED) {
                        int count = confirmed.incrementAndGet();
                        if (count % 500 == 0) {
                          System.out.println("confirmed " + count);
                        }
                      }
                    });
        LockSupport.parkNanos(500_000);
      }
      System.out.println("flushed " + publisher.flush(Duration.ofSeconds(30)));
    }
  }
}
