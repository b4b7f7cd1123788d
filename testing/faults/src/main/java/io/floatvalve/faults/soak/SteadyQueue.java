package io.floatvalve.faults.soak;

import static io.floatvalve.faults.broker.Broker.SUBSCRIPTION;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.ConsumerKind;
import java.time.Duration;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A queue or topic of the steady load, with its publisher and its consumer. */
final class SteadyQueue {
  // Prime numbers, so that the failures reach all queues.
  private static final int FAILS_ONCE = 53;
  private static final int ALWAYS_FAILS = 499;

  private record Running(MessageConsumer consumer, ExecutorService poller) {}

  private final Messaging messaging;
  private final String name;
  private final String deadLetter;
  private final ConsumerKind kind;
  private final Ledger ledger;
  private Publisher<byte[]> publisher;
  private @Nullable Running running;

  SteadyQueue(
      Messaging messaging, String name, String deadLetter, ConsumerKind kind, Ledger ledger) {
    this.messaging = messaging;
    this.name = name;
    this.deadLetter = deadLetter;
    this.kind = kind;
    this.ledger = ledger;
    messaging.declare(name);
    publisher = messaging.publisher(name).open();
    startConsumer();
  }

  void publish(int count) {
    for (int i = 0; i < count; i++) {
      int number = ledger.total(Ledger.PUBLISHED); // One thread publishes to all queues.
      var unused =
          ledger.publish(publisher, Messages.builder(number).key("key " + number % 7).build());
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
    int number = Messages.number(delivery.value());
    boolean fails =
        number % ALWAYS_FAILS == 0 || (number % FAILS_ONCE == 0 && delivery.attempt() == 1);
    ledger.count("failed attempts", fails ? 1 : 0);
    if (!fails) {
      ledger.handled(delivery.value(), delivery.message().headers());
      delivery.ack();
    } else if (kind == ConsumerKind.PULL) {
      delivery.retry();
    } else {
      throw new IllegalStateException("a planned failure");
    }
  }
}
