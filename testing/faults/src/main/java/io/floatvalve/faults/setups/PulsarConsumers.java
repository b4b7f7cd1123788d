package io.floatvalve.faults.setups;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.pulsar.PulsarConsumerBuilder;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.PulsarFrame;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;
import org.jspecify.annotations.Nullable;

/** A consumer of Floatvalve, and possibly a plain consumer of the same subscription. */
final class PulsarConsumers implements Fleet.Instance, AutoCloseable {
  private static final int WORK_MILLIS = 15;
  private static final int DEFAULT_CONCURRENCY = 16;
  private static final int POLL_MILLIS = 200;
  static final long SLOW_NANOS = TimeUnit.SECONDS.toNanos(4);

  /** With an order, the delays of all failed messages add up. */
  static final Duration ORDERED_DELAY = Duration.ofMillis(50);

  final PulsarMessaging messaging;
  final Interruptions interruptions = new Interruptions();
  private final BusyHandlers busy;
  private final PulsarNamespace namespace;
  private final PulsarSetup setup;
  private final PulsarAttempts attempts;
  private final Ledger ledger;
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Set<PulsarFrame.Entry> failed = ConcurrentHashMap.newKeySet();
  private volatile long busyUntilNanos = System.nanoTime();
  private volatile @Nullable MessageConsumer ours;
  private volatile @Nullable Consumer<Object> plain;

  PulsarConsumers(
      PulsarMessaging messaging,
      PulsarNamespace namespace,
      PulsarSetup setup,
      PulsarAttempts attempts,
      Ledger ledger) {
    this.messaging = messaging;
    this.namespace = namespace;
    this.setup = setup;
    this.attempts = attempts;
    this.ledger = ledger;
    busy =
        new BusyHandlers(requireNonNullElse(setup.concurrency, DEFAULT_CONCURRENCY), interruptions);
  }

  @Override
  public void start() {
    restart(setup.type);
  }

  @Override
  public void pause() {
    interruptions.begin(Interruptions.Kind.PAUSE);
    requireNonNull(ours).pause(Duration.ofMillis(1));
  }

  boolean isRunning() {
    return ours != null;
  }

  /** Returns whether a message of this entry has failed here, and so may wait in the process. */
  boolean hasFailed(PulsarFrame.Entry entry) {
    return failed.contains(entry);
  }

  /** Starts Floatvalve's consumer, after closing the previous one. */
  void restart(SubscriptionType type) {
    stop();
    PulsarConsumerBuilder<Object> builder = builder(type);
    ours =
        switch (setup.api) {
          case HANDLER -> builder.start(this::handle);
          case BATCH ->
              builder.startBatch(8, Duration.ofMillis(20), batch -> batch.forEach(this::handle));
          case NON_BLOCKING ->
              builder.startNonBlocking(
                  delivery -> CompletableFuture.runAsync(() -> handle(delivery), threads));
          case PULL -> builder.pull();
        };
    if (setup.api == PulsarSetup.Api.PULL && ours instanceof PullConsumer<?> pulling) {
      repeat(() -> pulling.equals(ours), () -> pull(pulling));
    }
  }

  private PulsarConsumerBuilder<Object> builder(SubscriptionType type) {
    PulsarConsumerBuilder<Object> builder =
        messaging
            .consumer(namespace.source, PulsarOrder.schema(setup, PulsarOrder.Writer.FLOATVALVE))
            .subscription(Broker.SUBSCRIPTION)
            .subscriptionType(type)
            .retryDelays(type == SubscriptionType.Shared ? setup.retryDelay : ORDERED_DELAY)
            .maxAttempts(setup.maxAttempts)
            .deadLetter(namespace.deadLetters);
    if (setup.concurrency != null) {
      builder = builder.concurrency(setup.concurrency);
    }
    return switch (type) {
      case Shared -> builder;
      case Key_Shared -> builder.orderedBy(message -> message.key());
      case Failover, Exclusive -> builder.ordered();
    };
  }

  /** Blocks the handlers for so long that the consumer returns waiting messages to the broker. */
  void slowDown() {
    busyUntilNanos = System.nanoTime() + SLOW_NANOS;
  }

  private void pull(PullConsumer<?> consumer) throws InterruptedException {
    Delivery<?> delivery = consumer.poll(Duration.ofMillis(POLL_MILLIS));
    if (delivery != null) {
      handle(delivery);
    }
  }

  private void handle(Delivery<?> delivery) {
    busy.callBegan();
    try {
      work(busyUntilNanos);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    busy.callEnded();
    if (attempts.succeeds(delivery)) {
      delivery.ack();
    } else {
      failed.add(PulsarStored.of("", delivery.unwrap(Message.class)).entry());
      delivery.retry();
    }
  }

  void startPlain(PulsarClient client) throws PulsarClientException {
    Consumer<Object> consumer =
        client
            .newConsumer(PulsarOrder.schema(setup, PulsarOrder.Writer.PLAIN))
            .topic(namespace.source)
            .subscriptionName(Broker.SUBSCRIPTION)
            .subscriptionType(setup.type)
            .receiverQueueSize(4)
            // With grouping, it never completes a redelivered batch on some brokers.
            .acknowledgmentGroupTime(0, TimeUnit.SECONDS)
            .negativeAckRedeliveryDelay(100, TimeUnit.MILLISECONDS)
            .enableRetry(setup.neighbour == PulsarSetup.Neighbour.RETRIES)
            .subscribe();
    plain = consumer;
    repeat(() -> plain != null, () -> receivePlain(consumer));
  }

  private void receivePlain(Consumer<Object> consumer)
      throws PulsarClientException, InterruptedException {
    Message<Object> message = consumer.receive(POLL_MILLIS, TimeUnit.MILLISECONDS);
    if (message == null) {
      return;
    }
    Thread.sleep(2L * WORK_MILLIS);
    if (!canDecode(message)) {
      consumer.negativeAcknowledge(message);
    } else if (attempts.succeedsInPlainConsumer(message)) {
      // The broker delivers the message again if this fails for a lost connection.
      var unused = consumer.acknowledgeAsync(message);
    } else if (setup.neighbour == PulsarSetup.Neighbour.RETRIES) {
      reconsumeLater(consumer, message, setup.retryDelay);
    } else {
      consumer.negativeAcknowledge(message);
    }
  }

  /**
   * Decoding asks the broker for the schema, which fails while the broker closes the connection.
   */
  private boolean canDecode(Message<Object> message) {
    try {
      var unused = message.getValue();
      return true;
    } catch (RuntimeException e) {
      ledger.count("not decoded by the plain consumer");
      return false;
    }
  }

  static void reconsumeLater(Consumer<Object> consumer, Message<Object> message, Duration delay) {
    var unused =
        consumer
            .reconsumeLaterAsync(message, delay.toMillis(), TimeUnit.MILLISECONDS)
            .exceptionally(
                failure -> {
                  consumer.negativeAcknowledge(message);
                  return null;
                });
  }

  static void work(long busyUntilNanos) throws InterruptedException {
    TimeUnit.NANOSECONDS.sleep(busyUntilNanos - System.nanoTime());
    Thread.sleep(WORK_MILLIS);
  }

  private interface Step {
    void run() throws Exception;
  }

  private void repeat(BooleanSupplier open, Step step) {
    threads.execute(
        () -> {
          try {
            while (open.getAsBoolean()) {
              step.run();
            }
          } catch (Exception e) {
            if (open.getAsBoolean()) {
              ledger.violation("receiving failed: " + e);
            }
          }
        });
  }

  @Override
  public void stop() {
    MessageConsumer consumer = ours;
    ours = null;
    if (consumer != null) {
      interruptions.begin(Interruptions.Kind.RESTART);
      consumer.close();
      interruptions.end(Interruptions.Kind.RESTART);
    }
  }

  @Override
  public void close() throws PulsarClientException {
    stop();
    Consumer<Object> consumer = plain;
    plain = null;
    threads.shutdown();
    if (consumer != null) {
      consumer.close();
    }
  }
}
