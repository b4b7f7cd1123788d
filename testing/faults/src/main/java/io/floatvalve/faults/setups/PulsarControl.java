package io.floatvalve.faults.setups;

import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.pulsar.PulsarMessaging;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.SubscriptionType;

/**
 * Repeats an episode with one plain consumer, to count what the policies take from it. It has all
 * permissions, the default receive queue, one thread and no dead letters. Where possible, it
 * retries with {@code reconsumeLater}, and otherwise in place.
 */
final class PulsarControl {
  private final PulsarClient client;
  private final PulsarNamespace namespace;
  private final PulsarSetup setup;
  private final List<PulsarOrder> orders;
  private final boolean reconsumes;
  private final Ledger own = new Ledger();
  private final Map<Integer, Integer> attempts = new ConcurrentHashMap<>();
  private volatile long busyUntilNanos = System.nanoTime();
  private volatile long lastAttemptNanos = System.nanoTime();

  PulsarControl(
      PulsarClient client, PulsarNamespace namespace, PulsarSetup setup, List<PulsarOrder> orders) {
    this.client = client;
    this.namespace = namespace;
    this.setup = setup;
    this.orders = orders;
    reconsumes =
        setup.type == SubscriptionType.Shared && setup.creation != PulsarSetup.Creation.OFF;
  }

  /** Counts the losses in the report of the episode. {@code messaging} only publishes. */
  void run(PulsarMessaging messaging, Ledger report)
      throws PulsarClientException, InterruptedException {
    try (var producers = new PulsarProducers(client, messaging, namespace.source, setup, own)) {
      Consumer<Object> consumer = subscribe();
      try {
        for (int wave = 0; wave < PulsarEpisode.WAVES; wave++) {
          consumer = runWave(wave, producers, consumer);
          namespace.waitASecond();
        }
        namespace.removeQuota();
        while (!producers.haveAllOutcomes() || expectsAttempts()) {
          namespace.waitASecond();
        }
      } finally {
        consumer.close();
      }
    }
    report.count("control episodes");
    String outcome = namespace.topicsWithBacklog().isEmpty() ? "lost" : "lost or left";
    for (int number : own.missing()) {
      boolean retry = reconsumes && attempts.containsKey(number);
      report.count("control " + outcome + (retry ? " (retry)" : " (original)"));
    }
  }

  private boolean expectsAttempts() {
    Duration quiet = Duration.ofNanos(System.nanoTime() - lastAttemptNanos);
    return !own.missing().isEmpty() && quiet.compareTo(setup.retryDelay.plusSeconds(5)) < 0;
  }

  /** Returns the consumer that runs afterwards. */
  private Consumer<Object> runWave(int wave, PulsarProducers producers, Consumer<Object> consumer)
      throws PulsarClientException, InterruptedException {
    if (setup.slowHandlers && wave == 1) {
      busyUntilNanos = System.nanoTime() + PulsarConsumers.SLOW_NANOS;
    }
    PulsarEpisode.publishWave(wave, orders, producers);
    if (wave < setup.faults.size()) {
      switch (setup.faults.get(wave)) {
        case UNLOAD -> namespace.unload();
        case CURSOR_RESET -> namespace.resetCursor();
        case RESTART, CUT -> { // both empty the receive queue
          consumer.close();
          return subscribe();
        }
      }
    }
    return consumer;
  }

  private Consumer<Object> subscribe() throws PulsarClientException {
    Consumer<Object> consumer =
        client
            .newConsumer(PulsarOrder.schema(setup, PulsarOrder.Writer.PLAIN))
            .topic(namespace.source)
            .subscriptionName(Broker.SUBSCRIPTION)
            .subscriptionType(setup.type)
            .negativeAckRedeliveryDelay(setup.retryDelay.toMillis(), TimeUnit.MILLISECONDS)
            .enableRetry(reconsumes)
            .subscribe();
    Thread thread = new Thread(() -> receiveUntilClosed(consumer), "control");
    thread.setDaemon(true);
    thread.start();
    return consumer;
  }

  private void receiveUntilClosed(Consumer<Object> consumer) {
    try {
      while (true) {
        Message<Object> message = consumer.receive(200, TimeUnit.MILLISECONDS);
        if (message != null) {
          handle(consumer, message);
        }
      }
    } catch (PulsarClientException | InterruptedException e) {
      // The consumer is closed.
    }
  }

  private void handle(Consumer<Object> consumer, Message<Object> message)
      throws InterruptedException {
    int number = Integer.parseInt(message.getProperty(PulsarOrder.NUMBER));
    while (needsAnotherAttempt(number)) {
      if (reconsumes) {
        PulsarConsumers.reconsumeLater(consumer, message, setup.retryDelay);
        return;
      }
      Thread.sleep(PulsarConsumers.ORDERED_DELAY.toMillis());
    }
    own.account("finished", number);
    var unused = consumer.acknowledgeAsync(message);
  }

  private boolean needsAnotherAttempt(int number) throws InterruptedException {
    PulsarConsumers.work(busyUntilNanos);
    lastAttemptNanos = System.nanoTime();
    int attempt = attempts.merge(number, 1, Integer::sum);
    return attempt <= orders.get(number).failures() && attempt < setup.maxAttempts;
  }
}
