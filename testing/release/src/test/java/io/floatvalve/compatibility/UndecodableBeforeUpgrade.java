package io.floatvalve.compatibility;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;

/** A program that uses the API of 0.5.0, and leaves a latency log with undecodable messages. */
public final class UndecodableBeforeUpgrade {
  private UndecodableBeforeUpgrade() {}

  /** The arguments are the broker's URI, the name of a queue, and a folder for files. */
  public static void main(String[] args) throws Exception {
    Path folder = Path.of(args[2]);
    BeforeUpgrade.writeLocationOfJar(folder);
    CountDownLatch decoded = new CountDownLatch(Orders.COUNT);
    Codec<byte[]> broken =
        new Codec<>() {
          @Override
          public Message encode(byte[] value) {
            return Message.builder(value).build();
          }

          @Override
          public byte[] decode(Message message) {
            decoded.countDown();
            throw new IllegalArgumentException("not an order");
          }
        };
    try (RabbitMessaging messaging = RabbitMessaging.create(args[0])) {
      messaging.logLatencies(folder, Duration.ofSeconds(1), 100 << 20);
      messaging.declare(args[1]);
      messaging
          .consumer(args[1], broken)
          .name("billing")
          .deadLetter(args[1] + ".dead")
          .start(d -> {});
      var publisher = messaging.publisher(args[1]).open();
      Orders.ids("undecodable").forEach(id -> publisher.publish(Orders.message(id)));
      decoded.await();
    }
  }
}
