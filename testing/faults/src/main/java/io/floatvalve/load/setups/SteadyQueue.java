package io.floatvalve.load.setups;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A queue or topic of the steady load, with its publisher and its consumer. */
final class SteadyQueue {
  static final String SUBSCRIPTION = "billing";

  private record Running(MessageConsumer consumer, ExecutorService poller) {}

  private final Messaging messaging;
  private final String name;
  private final String deadLetter;
  private final ConsumerKind kind;
  private final SteadyMessages messages;
  private Publisher<byte[]> publisher;
  private @Nullable Running running;

  SteadyQueue(
      Messaging messaging,
      String name,
      String deadLetter,
      ConsumerKind kind,
      SteadyMessages messages) {
    this.messaging = messaging;
    this.name = name;
    this.deadLetter = deadLetter;
    this.kind = kind;
    this.messages = messages;
    messaging.declare(name);
    publisher = messaging.publisher(name).open();
    startConsumer();
  }

  void publish(int count) {
    for (int i = 0; i < count; i++) {
      messages.publish(publisher, name);
    }
  }

  void restartPublisher() {
    publisher.close();
    publisher = messaging.publisher(name).open();
  }

  void startConsumer() {
    var builder =
        messaging
            .consumer(name)
            .subscription(SUBSCRIPTION)
            .retryDelays(Duration.ofMillis(100), Duration.ofSeconds(1))
            .maxAttempts(3)
            .deadLetter(deadLetter);
    ExecutorService poller = Executors.newSingleThreadExecutor();
    running = new Running(kind.start(builder, this::handle, poller), poller);
  }

  void stopConsumer() throws InterruptedException {
    Running stopped = running;
    running = null;
    if (stopped != null) {
      stopped.poller.shutdown();
      if (!stopped.poller.awaitTermination(1, TimeUnit.MINUTES)) {
        throw new IllegalStateException("poll() of '" + name + "' has not returned");
      }
      stopped.consumer.close();
    }
  }

  private void handle(Delivery<byte[]> delivery) {
    if (messages.attempt(delivery)) {
      delivery.ack();
    } else if (kind == ConsumerKind.PULL) {
      delivery.retry();
    } else {
      throw new IllegalStateException("a planned failure");
    }
  }
}
