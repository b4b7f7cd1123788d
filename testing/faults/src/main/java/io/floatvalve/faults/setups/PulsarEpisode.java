package io.floatvalve.faults.setups;

import io.floatvalve.Health;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.faults.broker.PulsarBroker;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.run.Draw;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarTap;
import io.floatvalve.testkit.Readings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;

/**
 * Publishes in waves, with a fault in the middle of a wave. Afterwards the running consumers must
 * empty the subscription, and a plain client reads what is left.
 *
 * <p>The content of a message must be equal at each attempt and in its dead letter. Only {@link
 * PulsarExcuses} can excuse a missing message, and the rules of a {@link Fleet} apply. The seed
 * also configures the broker: with seed 1 it counts no redeliveries, with seed 2 it has no batch
 * index acknowledgement, and with seed 4 it has both features.
 *
 * <p>If an episode has a policy that deletes messages, a plain consumer repeats it, and the report
 * counts the losses of both.
 */
final class PulsarEpisode {
  static final int WAVES = PulsarSetup.Fault.values().length;
  private static final Duration STRANDED_AFTER = Duration.ofSeconds(45);
  private static final Duration LIMIT = Duration.ofMinutes(2);

  private final PulsarBroker broker;
  private final PulsarSetup setup;
  private final PulsarNamespace namespace;
  private final PulsarNamespace controlNamespace;
  private final PulsarClient plain;
  private final PulsarClient inspector;
  private final List<FaultProxy> proxies;
  private final Fleet fleet;
  private final List<PulsarConsumers> instances = new ArrayList<>();
  private final PulsarTap tap = new PulsarTap();
  private final Ledger ledger;
  private final List<PulsarOrder> orders;
  private final PulsarAttempts attempts;
  private final Set<String> findings = new TreeSet<>();
  private boolean deletedRetriesReported;
  private long resetFromNanos = Long.MAX_VALUE;
  private long resetToNanos = Long.MAX_VALUE;

  PulsarEpisode(
      String name,
      Draw draw,
      Ledger ledger,
      PulsarBroker broker,
      PulsarClient plain,
      PulsarClient inspector,
      List<FaultProxy> proxies) {
    this.broker = broker;
    this.ledger = ledger;
    this.plain = plain;
    this.inspector = inspector;
    this.proxies = proxies;
    setup = new PulsarSetup(draw);
    namespace = new PulsarNamespace(name, broker, setup);
    controlNamespace = new PulsarNamespace(name + "-control", broker, setup);
    orders =
        IntStream.range(0, setup.messages)
            .mapToObj(number -> PulsarOrder.draw(number, setup, draw.random()))
            .toList();
    attempts = new PulsarAttempts(orders, setup.maxAttempts, ledger);
    fleet = new Fleet(draw, setup.allowsSeveralInstances(), setup.allowsReturns());
  }

  void run(String adminUrl) throws IOException, InterruptedException {
    namespace.create();
    List<PulsarFrame> frames;
    try {
      for (int i = 0; i < fleet.instances(); i++) {
        FaultProxy proxy = proxies.get(i).tap(Fleet.tapOf(i, tap));
        PulsarMessaging messaging = connect(proxy, namespace.role, adminUrl);
        instances.add(new PulsarConsumers(messaging, namespace, setup, attempts, ledger));
      }
      frames = play(instances.get(0));
    } finally {
      for (PulsarConsumers instance : instances) {
        try (instance.messaging) {
          instance.close();
        }
      }
    }
    // After a reset of the cursor, the broker delivers each entry as a new one.
    judgeReturns(frames.stream().filter(frame -> frame.seen().nanos() < resetFromNanos).toList());
    judgeReturns(frames.stream().filter(frame -> frame.seen().nanos() > resetToNanos).toList());
    for (String topic : namespace.topics(true)) {
      read(topic, attempts::recordDeadLetter);
    }
    if (setup.deletesMessages()) {
      namespace.recordPositions();
      namespace.recordEvictions();
    }
    for (String topic : namespace.topics(false)) {
      read(topic, attempts::recordStranded);
    }
    if (setup.deletesMessages()) {
      new PulsarExcuses(
              namespace.readEverything(inspector),
              namespace.deletions,
              frames,
              instances.stream().map(each -> each.interruptions).toList(),
              setup.type == SubscriptionType.Shared && !setup.showsPolicies(),
              deletedRetriesReported)
          .judge(ledger);
      runControl(adminUrl);
    }
  }

  /** Returns the frames before the close, which returns the messages that are still held. */
  private List<PulsarFrame> play(PulsarConsumers first) throws IOException, InterruptedException {
    try (var producers =
        new PulsarProducers(plain, first.messaging, namespace.source, setup, ledger)) {
      if (setup.neighbour != null) {
        first.startPlain(plain);
      }
      if (setup.schemasFrozen) {
        namespace.allowSchemaUpdates(false);
      }
      first.start();
      fleet.reach(0, instances);
      for (int wave = 0; wave < WAVES; wave++) {
        runWave(wave, producers, first);
        operateForASecond();
      }
      namespace.removeQuota();
      stopPausedInstances(producers);
      if (!awaitEnd(producers, STRANDED_AFTER)) {
        ledger.violation(
            "no end, with a backlog in %s: %s"
                .formatted(
                    namespace.topicsWithBacklog(),
                    instances.stream().map(each -> each.messaging.explain()).toList()));
      }
      return tap.frames();
    }
  }

  /** If it may return messages, the others must not have to wait for a paused instance. */
  private void stopPausedInstances(PulsarProducers producers) throws InterruptedException {
    int[] paused = IntStream.range(0, fleet.instances()).filter(fleet::isPaused).toArray();
    if (paused.length > 0 && setup.allowsReturns()) {
      ledger.count("paused instances that must keep nothing", paused.length);
      if (!awaitEnd(producers, setup.retryDelay.plusSeconds(20))) {
        ledger.count("ends only after closing a paused instance");
        IntStream.of(paused).forEach(this::judgePaused);
      }
    }
    for (int instance : paused) {
      instances.get(instance).stop();
      attempts.expectMore();
    }
  }

  private void judgePaused(int instance) {
    PulsarReturns returns = new PulsarReturns(tap.frames());
    Predicate<PulsarFrame.Entry> hasFailed = instances.get(instance)::hasFailed;
    var held = returns.keptBy(instance).stream().filter(hasFailed.negate()).toList();
    var kept =
        held.stream().filter(each -> !returns.isBatchBesideFailure(each, hasFailed)).toList();
    ledger.count(
        "kept under a known limit (batch beside a failed message)", held.size() - kept.size());
    if (!kept.isEmpty()) {
      ledger.violation(
          kept.size()
              + " entries wait in a paused instance, first "
              + PulsarHistory.of(kept.get(0), tap.frames()));
    }
  }

  private void judgeReturns(List<PulsarFrame> frames) {
    PulsarReturns returns = new PulsarReturns(frames);
    ledger.count("entries returned by a running instance", returns.returned());
    List<PulsarFrame.Entry> twice = returns.returnedTwice();
    if (!twice.isEmpty()) {
      ledger.violation(
          twice.size()
              + " returned twice by one instance, first "
              + PulsarHistory.of(twice.get(0), frames));
    }
  }

  private PulsarMessaging connect(FaultProxy proxy, String role, String adminUrl) {
    PulsarMessaging.Builder builder = PulsarBroker.through(proxy, role);
    return (setup.adminUrl ? builder.adminUrl(adminUrl) : builder).build();
  }

  private void runWave(int wave, PulsarProducers producers, PulsarConsumers consumers)
      throws InterruptedException {
    if (setup.slowHandlers && wave == 1) {
      consumers.slowDown();
    }
    publishWave(wave, orders, producers);
    fleet.reach(wave + 1, instances);
    if (wave < setup.faults.size()) {
      switch (setup.faults.get(wave)) {
        case RESTART ->
            consumers.restart(setup.restartAddsOrder ? SubscriptionType.Key_Shared : setup.type);
        case UNLOAD -> namespace.unload();
        case CUT -> proxies.get(0).cut(FaultProxy.Cut.RESET);
        case CURSOR_RESET -> {
          resetFromNanos = System.nanoTime();
          namespace.resetCursor();
          resetToNanos = System.nanoTime();
        }
      }
    }
  }

  /** Returns while the consumer is still busy with the wave. */
  static void publishWave(int wave, List<PulsarOrder> orders, PulsarProducers producers)
      throws InterruptedException {
    orders
        .subList(wave * orders.size() / WAVES, (wave + 1) * orders.size() / WAVES)
        .forEach(producers::publish);
    Thread.sleep(120);
  }

  /** The operator repairs only the dead-letter topic, and only if a finding asks for it. */
  private void operateForASecond() throws InterruptedException {
    namespace.waitASecond();
    instances.forEach(instance -> readFindings(instance.messaging));
  }

  private void readFindings(PulsarMessaging messaging) {
    for (Health.Finding finding : messaging.health().findings()) {
      String code = finding.code();
      deletedRetriesReported |=
          code.equals("harmful-policy") && finding.toString().contains("-RETRY");
      if (findings.add(code)) {
        ledger.count("finding " + code);
        if (code.equals("dead-letters-refused")) {
          namespace.acceptDeadLetters();
        }
      }
    }
  }

  /** Returns false if messages are left, and no attempt was made for so long. */
  private boolean awaitEnd(PulsarProducers producers, Duration strandedAfter)
      throws InterruptedException {
    long deadline = System.nanoTime() + LIMIT.toNanos();
    while (!producers.haveAllOutcomes()
        || expectsAttempts()
        || instances.stream().anyMatch(each -> each.isRunning() && holdsMessages(each.messaging))
        || !namespace.topicsWithBacklog().isEmpty()) {
      if (attempts.sinceLastAttempt().compareTo(strandedAfter) > 0
          || System.nanoTime() - deadline > 0) {
        return false;
      }
      operateForASecond();
    }
    return true;
  }

  /** A TTL can empty the backlog while the consumer still works on what it has received. */
  private static boolean holdsMessages(PulsarMessaging messaging) {
    return Readings.count(messaging, "consumer.unacknowledged") > 0
        || Readings.count(messaging, "consumer.waiting") > 0;
  }

  /** A failed message can wait in the process although the broker has deleted its original. */
  private boolean expectsAttempts() {
    return attempts.sinceLastAttempt().compareTo(setup.retryDelay.plusSeconds(5)) < 0
        && ledger.missing().stream()
            .anyMatch(number -> setup.deletesMessages() || !attempts.hasFailedFinally(number));
  }

  private void read(String topic, Consumer<Message<?>> record) throws PulsarClientException {
    var builder = inspector.newConsumer(Schema.AUTO_CONSUME()).subscriptionType(setup.type);
    broker.drain(builder, topic, Broker.SUBSCRIPTION, record);
  }

  private void runControl(String adminUrl) throws PulsarClientException, InterruptedException {
    controlNamespace.create();
    try (PulsarMessaging messaging = connect(proxies.get(0), controlNamespace.role, adminUrl)) {
      new PulsarControl(plain, controlNamespace, setup, orders).run(messaging, ledger);
    }
  }
}
