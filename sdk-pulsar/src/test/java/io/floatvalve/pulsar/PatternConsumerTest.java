package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.messaging;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.pulsar.PublisherIncidentsTest.stored;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumes all topics that match a pattern. */
@NeedsPulsar
final class PatternConsumerTest {
  private final String namespace = "public/" + topic("pattern");
  private final String prefix = "persistent://" + namespace + "/";
  private final String eu = prefix + "orders-eu";
  private final String us = prefix + "orders-us";
  private final Queue<String> handled = new ConcurrentLinkedQueue<>();
  private final PulsarNode node;
  private final PulsarMessaging messaging;

  PatternConsumerTest(PulsarNode node) {
    this.node = node;
    node.rest().createNamespace(namespace);
    messaging = BrokerFixture.messagingWithAdmin(node);
  }

  @AfterEach
  void close() {
    messaging.close();
  }

  private PulsarConsumerBuilder<String> consumer() {
    return consumer(messaging);
  }

  private PulsarConsumerBuilder<String> consumer(PulsarMessaging of) {
    return of.consumer(Pattern.compile(prefix + "orders.*"), Codec.text())
        .subscription("s")
        .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS));
  }

  private void record(Delivery<String> delivery) {
    handled.add(delivery.source() + ":" + delivery.value() + ":" + delivery.attempt());
  }

  private void awaitHandled(String... all) {
    eventually().untilAsserted(() -> assertThat(handled).containsOnly(all));
  }

  @Test
  void retriesAndDeadLetters_areNeverReadAsNewMessages() throws Exception {
    String dead = prefix + "orders.dead";
    for (String other : List.of("refunds", "orders-x-DLQ", "orders-x-RETRY", "orders-x-s-RETRY")) {
      send(node, prefix + other, 9, 10);
    }
    send(node, eu, 0, 1);
    consumer()
        .retryDelays(Duration.ofMillis(10))
        .maxAttempts(2)
        .deadLetter(dead)
        .start(
            delivery -> {
              record(delivery);
              throw new IllegalStateException("fails");
            });
    eventually().ignoreExceptions().until(() -> backlog(node, dead) == 1);

    node.rest().createPartitionedTopic(us, 2);
    send(node, us, 1, 2);

    eventually().untilAsserted(() -> assertThat(stored(node, dead)).containsOnly("0", "1"));
    awaitHandled(eu + ":0:1", eu + ":0:2", us + ":1:1", us + ":1:2");
    assertThat(node.rest().topicStats(us + "-s-RETRY").number("msgInCounter")).isPositive();
  }

  @Test
  void noMatch_isHealthy_andLaterTopicsKeepTheirOrder() throws Exception {
    AtomicBoolean failed = new AtomicBoolean();
    consumer()
        .ordered()
        .retryDelays(Duration.ofMillis(10))
        .start(
            delivery -> {
              record(delivery);
              if (!failed.getAndSet(true)) {
                delivery.retry();
              }
            });
    eventually().until(() -> messaging.health().status() == Health.Status.UP);
    assertThat(messaging.explain().toString()).contains("orders.*");

    send(node, eu, 0, 2);

    eventually()
        .untilAsserted(
            () -> assertThat(handled).containsExactly(eu + ":0:1", eu + ":0:2", eu + ":1:1"));
  }

  @Test
  void initialPosition_appliesOnlyToTheFirstTopics() throws Exception {
    send(node, eu, 0, 1);
    consumer()
        .initialPosition(SubscriptionInitialPosition.Latest)
        .orderedBy(message -> message.key())
        .startBatch(10, Duration.ofMillis(10), batch -> batch.forEach(this::record));
    eventually().until(() -> node.rest().topicStats(eu).has("subscriptions", "s"));

    send(node, eu, 1, 2);
    send(node, us, 2, 3);

    awaitHandled(eu + ":1:1", us + ":2:1");
  }

  @Test
  void laterTopic_sharesTheAdaptivePermits_andCountsInTheBacklog() throws Exception {
    var consumer = consumer().pull();
    send(node, eu, 0, 2000);

    assertThat(consumer.poll(TIMEOUT)).isNotNull();

    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.metrics())
                    .anyMatch(each -> each.name().endsWith("backlog") && each.value() == 2000));
    assertThat(node.rest().topicStats(eu).number("subscriptions", "s", "unackedMessages"))
        .isLessThan(1000);
  }

  @Test
  void deletedTopic_isDropped_althoughAnOrderedMessageKeepsFailing() throws Exception {
    send(node, eu, 0, 5);
    node.rest().createTopic(eu + "-s-RETRY");
    consumer()
        .ordered()
        .deadLetter(prefix + "dead")
        .maxAttempts(10_000)
        .retryDelays(Duration.ofMillis(100))
        .start(
            delivery -> {
              record(delivery);
              if (delivery.source().equals(eu)) {
                delivery.retry();
              }
            });
    eventually().until(() -> handled.size() > 1);
    eventually()
        .ignoreExceptions()
        .until(() -> node.rest().topicStats(eu + "-s-RETRY").has("subscriptions", "s"));

    node.rest().deleteTopic(eu);

    send(node, us, 5, 6);
    eventually().until(() -> handled.contains(us + ":5:1"));
    eventually()
        .ignoreExceptions()
        .until(
            () ->
                node.rest().topicStats(eu + "-s-RETRY").size("subscriptions", "s", "consumers")
                    == 0);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deletedTopic_staysDeleted_andIsDroppedAfterItsRetries(boolean restart) throws Exception {
    String retries = eu + "-s-RETRY";
    send(node, eu, 0, 1);
    var consumer = consumer().pull();
    requireNonNull(consumer.poll(TIMEOUT)).retryAfter(Duration.ofSeconds(6));
    eventually().until(() -> backlog(node, eu) == 0);
    if (restart) {
      consumer.close();
    }

    node.rest().deleteTopic(eu);

    var next = restart ? consumer().pull() : consumer;
    Delivery<String> retry = requireNonNull(next.poll(TIMEOUT));
    record(retry);
    retry.ack();
    awaitHandled(eu + ":0:2");
    eventually()
        .untilAsserted(
            () -> {
              var stats = node.rest().topicStats(retries);
              assertThat(stats.size("subscriptions", "s", "consumers")).isZero();
              assertThat(stats.size("publishers")).isZero();
            });
    assertThat(backlog(node, retries)).isZero();
    assertThat(node.rest().send("GET", "persistent/" + namespace, "")).doesNotContain(eu + '"');
    eventually().until(() -> messaging.health().status() == Health.Status.UP);

    send(node, eu, 1, 2);
    requireNonNull(next.poll(TIMEOUT)).retryAfter(Duration.ofMillis(10));
    assertThat(requireNonNull(next.poll(TIMEOUT)).unwrap(Message.class).getTopicName())
        .endsWith(retries);
  }

  @Test
  void deletedTopic_isNoLostConnection_butTheLossOfAllTopicsIs() throws Exception {
    Queue<Event.Type> events = new ConcurrentLinkedQueue<>();
    send(node, eu, 0, 1);
    send(node, us, 1, 2);
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging watched =
            BrokerFixture.builder(proxy).onEvent(event -> events.add(event.type())).build()) {
      consumer(watched).start(this::record);
      awaitHandled(eu + ":0:1", us + ":1:1");
      eventually().until(() -> watched.health().status() == Health.Status.UP);
      events.clear();

      node.rest().deleteTopic(eu);

      eventually()
          .during(Duration.ofSeconds(3))
          .until(() -> watched.health().status() != Health.Status.DOWN);
      assertThat(events).doesNotContain(Event.Type.CONNECTION_LOST);

      proxy.refuse().cut(FaultProxy.Cut.RESET);

      eventually().until(() -> watched.health().status() == Health.Status.DOWN);
      eventually().until(() -> events.contains(Event.Type.CONNECTION_LOST));
    }
  }

  private String listTopics() {
    return node.rest().send("GET", "persistent/" + namespace, "");
  }

  @Test
  void retryTopic_isCreatedByTheFirstRetry_andFoundByOtherInstances() throws Exception {
    send(node, eu, 0, 1);
    node.rest().createTopic(us);
    var failing = consumer().name("failing").deadLetter(prefix + "orders-DLQ").pull();
    Delivery<String> first = requireNonNull(failing.poll(TIMEOUT));
    consumer().start(this::record);
    assertThat(listTopics()).doesNotContain("-RETRY");

    first.retryAfter(Duration.ofSeconds(2));
    eventually().until(() -> backlog(node, eu) == 0);
    failing.close();

    awaitHandled(eu + ":0:2");
    assertThat(listTopics()).contains(eu + "-s-RETRY").doesNotContain(us + "-s-RETRY");
  }

  @Test
  void firstRetry_isStored_whileTheConsumerCloses() throws Exception {
    send(node, eu, 0, 1);
    CountDownLatch closing = new CountDownLatch(1);
    try (PulsarMessaging patient =
        BrokerFixture.builder(node.serviceUrl()).closeTimeout(TIMEOUT).build()) {
      consumer(patient)
          .start(
              delivery -> {
                record(delivery);
                closing.await();
                Thread.sleep(500); // the call outlasts the end of the deliveries
                delivery.retryAfter(Duration.ofHours(1));
              });
      awaitHandled(eu + ":0:1");

      closing.countDown();
    }

    eventually().until(() -> backlog(node, eu) == 0);
    assertThat(backlog(node, eu + "-s-RETRY")).isOne();
  }

  @Test
  void ttlOfTheNamespace_isReported_beforeARetryTopicExists() {
    node.rest().send("POST", "namespaces/" + namespace + "/messageTTL", "30");
    node.rest().createTopic(eu);

    consumer().start(this::record);

    BrokerFixture.awaitFinding(messaging, "harmful-policy", eu + "-s-RETRY", "30 s");
    assertThat(listTopics()).doesNotContain("-RETRY");
  }

  /** Lets another service store the messages "0" and "1" as dead letters. */
  private void storeDeadLetters(String dead) throws Exception {
    String source = prefix + topic("refunds");
    send(node, source, 0, 2);
    BrokerFixture.from(messaging, source)
        .deadLetter(dead)
        .start(delivery -> delivery.deadLetter("bad"));
    eventually().ignoreExceptions().until(() -> backlog(node, dead) == 2);
  }

  @Test
  void deadLettersOfOthers_areRead_withOneWarning() throws Exception {
    storeDeadLetters(eu + ".dead");
    storeDeadLetters(us + ".dead");
    try (CapturedLog log = CapturedLog.start()) {
      consumer().subscription("audit").start(this::record);

      eventually().until(() -> handled.size() == 4);
      assertThat(log.text()).containsOnlyOnce("the pattern '" + prefix + "orders.*' matches");
    }
  }

  @Test
  void patternThatNamesTheEnding_readsDeadLetters_withoutAWarning() throws Exception {
    storeDeadLetters(eu + "-DLQ");
    try (CapturedLog log = CapturedLog.start()) {
      messaging
          .consumer(Pattern.compile(prefix + ".*-DLQ"), Codec.text())
          .subscription("audit")
          .start(this::record);

      awaitHandled(eu + "-DLQ:0:1", eu + "-DLQ:1:1");
      assertThat(log.text()).doesNotContain("the pattern '" + prefix);
    }
  }

  @Test
  void addedPartition_isFoundByTheNextSearch() throws Exception {
    node.rest().createPartitionedTopic(eu, 1);
    send(node, eu, 0, 1);
    messaging
        .consumer(Pattern.compile(prefix + "orders.*"), Codec.text())
        .subscription("s")
        .start(this::record);
    awaitHandled(eu + ":0:1");

    node.rest().updatePartitions(eu, 2);
    send(node, eu + "-partition-1", 1, 2);

    for (int search = 0; search < 3; search++) {
      String later = us + search; // only a search finds it
      send(node, later, 2, 3);
      eventually().until(() -> handled.contains(later + ":2:1"));
    }
    assertThat(handled).contains(eu + ":1:1");
  }

  @Test
  void patternWithoutAMatch_isReportedOnce() throws Exception {
    send(node, eu, 0, 1);
    try (CapturedLog log = CapturedLog.start()) {
      consumer().start(this::record);
      messaging
          .consumer(Pattern.compile(prefix + "orders-{0,}"), Codec.text())
          .subscription("t")
          .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
          .start(this::record);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(messaging.explain())
                      .containsOnlyOnce("none matches the pattern")
                      .containsOnlyOnce("none since the start"));

      send(node, prefix + "orders", 0, 1);

      eventually().until(() -> !messaging.explain().contains("none matches"));
      assertThat(log.text())
          .containsOnlyOnce("no topic of the namespace " + namespace + " ")
          .doesNotContain("{0,}' contains a comma");
    }
  }

  @Test
  void listInOneName_isReportedOnce() {
    try (CapturedLog log = CapturedLog.start()) {
      messaging.consumer(eu + ",b").subscription("s").start(delivery -> {});
      messaging.consumer(List.of(eu, us), Codec.text()).subscription("s").start(delivery -> {});

      assertThat(log.text())
          .containsOnlyOnce(eu + ",b' contains a comma")
          .doesNotContain(us + "' contains a comma");
    }
  }
}
