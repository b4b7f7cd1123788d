package io.floatvalve.load.setups;

import io.floatvalve.Health;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.PulsarRest;
import io.floatvalve.testkit.PulsarTokens;
import io.floatvalve.testkit.PulsarWithProxies;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.PulsarClientException;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.client.api.SubscriptionType;

/**
 * Publishes in waves, with a fault in the middle of a wave. Afterwards the running consumers must
 * empty the subscription, and a plain client reads what is left.
 */
final class PulsarEpisode {
  private static final int WAVES = PulsarSetup.Fault.values().length;
  private static final Duration STRANDED_AFTER = Duration.ofSeconds(45);
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int EMPTY_RECEIVES = 100;

  private final PulsarSetup setup;
  private final PulsarNamespace namespace;
  private final PulsarClient plain;
  private final FaultProxy proxy;
  private final Ledger ledger;
  private final List<PulsarOrder> orders;
  private final PulsarAttempts attempts;
  private final Set<String> findings = new TreeSet<>();
  private boolean deletedRetriesReported;

  PulsarEpisode(
      String name,
      Draw draw,
      Ledger ledger,
      PulsarRest rest,
      PulsarClient plain,
      FaultProxy proxy) {
    this.ledger = ledger;
    this.plain = plain;
    this.proxy = proxy;
    setup = new PulsarSetup(draw);
    namespace = new PulsarNamespace(name, rest, setup);
    orders =
        IntStream.range(0, setup.messages)
            .mapToObj(number -> PulsarOrder.draw(number, setup, draw.random()))
            .toList();
    attempts = new PulsarAttempts(orders, setup.maxAttempts, ledger);
  }

  void run(String adminUrl) throws PulsarClientException, InterruptedException {
    namespace.create();
    try (PulsarMessaging messaging = connect(adminUrl);
        var producers = new PulsarProducers(plain, messaging, namespace.source, setup, ledger);
        var consumers = new PulsarConsumers(messaging, namespace, setup, attempts, ledger)) {
      if (setup.neighbour != null) {
        consumers.startPlain(plain);
      }
      if (setup.schemasFrozen) {
        namespace.allowSchemaUpdates(false);
      }
      consumers.restart(setup.type);
      for (int wave = 0; wave < WAVES; wave++) {
        runWave(wave, producers, consumers);
        operateForASecond(messaging);
      }
      if (setup.quota != null) {
        namespace.removeQuota();
      }
      awaitEnd(messaging, producers);
    }
    for (String topic : namespace.topics(true)) {
      read(topic, attempts::recordDeadLetter);
    }
    for (String topic : namespace.topics(false)) {
      read(topic, attempts::recordStranded);
    }
    excuseDeletedMessages();
  }

  private PulsarMessaging connect(String adminUrl) {
    PulsarMessaging.Builder builder =
        PulsarMessaging.builder()
            .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
            .client(client -> client.listenerName(PulsarWithProxies.listenerName(proxy.port())))
            .token(() -> PulsarTokens.issue(namespace.role, Duration.ofDays(1)));
    return (setup.adminUrl ? builder.adminUrl(adminUrl) : builder).build();
  }

  private void runWave(int wave, PulsarProducers producers, PulsarConsumers consumers)
      throws InterruptedException {
    if (setup.slowHandlers && wave == 1) {
      consumers.slowDown();
    }
    orders
        .subList(wave * orders.size() / WAVES, (wave + 1) * orders.size() / WAVES)
        .forEach(producers::publish);
    Thread.sleep(120);
    if (wave < setup.faults.size()) {
      switch (setup.faults.get(wave)) {
        case RESTART ->
            consumers.restart(setup.restartAddsOrder ? SubscriptionType.Key_Shared : setup.type);
        case UNLOAD -> namespace.unload();
        case CUT -> proxy.cut(FaultProxy.Cut.RESET);
        case CURSOR_RESET -> namespace.resetCursor();
      }
    }
  }

  /** The operator repairs only the dead-letter topic, and only if a finding asks for it. */
  private void operateForASecond(PulsarMessaging messaging) throws InterruptedException {
    Thread.sleep(1_000);
    if (setup.ttlSeconds == PulsarSetup.SHORT_TTL_SECONDS) {
      namespace.expireMessages();
    }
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

  private void awaitEnd(PulsarMessaging messaging, PulsarProducers producers)
      throws InterruptedException {
    long deadline = System.nanoTime() + LIMIT.toNanos();
    while (!producers.haveAllOutcomes() || expectsAttempts() || !topicsWithBacklog().isEmpty()) {
      if (attempts.sinceLastAttempt().compareTo(STRANDED_AFTER) > 0
          || System.nanoTime() - deadline > 0) {
        ledger.violation(
            "no end, with a backlog in " + topicsWithBacklog() + ": " + messaging.health());
        return;
      }
      operateForASecond(messaging);
    }
  }

  /** A retry can wait in the process although the broker has deleted its original. */
  private boolean expectsAttempts() {
    return attempts.sinceLastAttempt().compareTo(setup.retryDelay.plusSeconds(5)) < 0
        && ledger.missing().stream()
            .anyMatch(number -> attempts.stage(number) != PulsarAttempts.Stage.DEAD_LETTER);
  }

  /** The source comes first, because messages move from there to the retry topic. */
  private List<String> topicsWithBacklog() {
    return namespace.topics(false).stream()
        .sorted(Comparator.comparing(topic -> topic.contains("-RETRY")))
        .filter(topic -> namespace.backlog(topic) > 0)
        .toList();
  }

  private void read(String topic, Consumer<Message<?>> record) throws PulsarClientException {
    if (namespace.backlog(topic) == 0) {
      return;
    }
    try (var consumer =
        plain
            .newConsumer(Schema.AUTO_CONSUME())
            .topic(topic)
            .subscriptionName(PulsarNamespace.SUBSCRIPTION)
            .subscriptionType(setup.type)
            .subscribe()) {
      for (int empty = 0; empty < EMPTY_RECEIVES && namespace.backlog(topic) > 0; empty++) {
        for (Message<?> next; (next = consumer.receive(300, TimeUnit.MILLISECONDS)) != null; ) {
          record.accept(next);
          consumer.acknowledge(next);
        }
      }
    }
  }

  /** Two policies delete the messages of any client. The report says what they have deleted. */
  private void excuseDeletedMessages() {
    boolean expires = setup.ttlSeconds == PulsarSetup.SHORT_TTL_SECONDS;
    if (!expires && !PulsarSetup.EVICTION.equals(setup.quota)) {
      return;
    }
    for (int number : ledger.missing()) {
      PulsarAttempts.Stage stage = attempts.stage(number);
      String excuse = (expires ? "TTL: " : "eviction: ") + stage.text;
      if (stage == PulsarAttempts.Stage.RETRY) {
        excuse += deletedRetriesReported ? ", reported" : ", not reported";
      }
      ledger.excuse(number, excuse);
    }
  }
}
