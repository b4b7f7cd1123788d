package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.Publisher;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerAccessMode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Publishes while the broker or the network fails. Each message must have exactly one outcome, and
 * the outcome must be correct.
 */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class PublisherFaultsTest {
  private static final long INTERVAL_NANOS = 500_000;

  // Counts the producers that Floatvalve creates. A reconnect of Pulsar's client creates none.
  private final AtomicInteger producers = new AtomicInteger();

  private PulsarPublisherBuilder<byte[]> to(PulsarMessaging messaging, String topic) {
    return messaging
        .publisher(topic)
        .timeout(Duration.ofSeconds(3))
        .configureProducer(producer -> producers.incrementAndGet());
  }

  private static boolean isConnected(PulsarMessaging messaging) {
    return count(messaging, "publisher.disconnected") == 0;
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  private static Message text(String text) {
    return Message.of(text.getBytes(UTF_8));
  }

  /** A thread that publishes numbered messages until it is closed, and records their outcomes. */
  private static final class Load implements AutoCloseable {
    final Map<String, Kind> outcomes = new ConcurrentHashMap<>();
    final AtomicInteger published = new AtomicInteger();
    final AtomicInteger twice = new AtomicInteger();
    final AtomicInteger confirmed = new AtomicInteger();
    private final AtomicBoolean stopped = new AtomicBoolean();
    private final Thread thread;

    Load(Publisher<byte[]> publisher) {
      thread =
          new Thread(
              () -> {
                while (!stopped.get()) {
                  String name = Integer.toString(published.getAndIncrement());
                  var unused =
                      publisher
                          .publishAsync(text(name))
                          .thenAccept(outcome -> recordOutcome(name, outcome.kind()));
                  LockSupport.parkNanos(INTERVAL_NANOS);
                }
              },
              "load");
      thread.setDaemon(true);
      thread.start();
    }

    private void recordOutcome(String name, Kind kind) {
      if (outcomes.put(name, kind) != null) {
        twice.incrementAndGet();
      }
      if (kind == Kind.CONFIRMED) {
        confirmed.incrementAndGet();
      }
    }

    void awaitMoreConfirmed(int count) {
      int before = confirmed.get();
      eventually().until(() -> confirmed.get() >= before + count);
    }

    int count(Kind kind) {
      return (int) outcomes.values().stream().filter(kind::equals).count();
    }

    @Override
    public void close() {
      stopped.set(true);
      eventually().until(() -> !thread.isAlive());
      eventually().until(() -> outcomes.size() == published.get());
    }

    void assertOutcomesMatch(Collection<String> stored) {
      assertThat(twice).hasValue(0);
      Set<String> distinct = new HashSet<>(stored);
      outcomes.forEach(
          (name, kind) -> {
            if (kind == Kind.CONFIRMED) {
              assertThat(distinct.contains(name))
                  .as("confirmed message %s is stored", name)
                  .isTrue();
            } else if (kind == Kind.NOT_SENT) {
              assertThat(distinct.contains(name)).as("unsent message %s is stored", name).isFalse();
            }
          });
      assertThat(distinct).allMatch(outcomes::containsKey, "was published");
    }
  }

  /** Without a subscription, the broker deletes the messages from before a reload of the topic. */
  private static String keptTopic(PulsarNode node, String what) {
    String topic = topic(what);
    node.rest().createTopic(topic);
    node.rest().createSubscriptionFromFirst(topic, "keeper");
    return topic;
  }

  /** Waits until the publisher is connected. Returns the number of its producer. */
  private int firstGeneration(PulsarMessaging messaging) {
    eventually().until(() -> isConnected(messaging));
    return producers.get();
  }

  private static void assertAscendingWithoutDuplicates(List<String> stored) {
    int last = -1;
    for (String name : stored) {
      assertThat(Integer.parseInt(name)).isGreaterThan(last);
      last = Integer.parseInt(name);
    }
  }

  @Test
  @DisruptsBroker
  void killedBroker_losesNoConfirmedMessage(PulsarNode node) throws Exception {
    String topic = keptTopic(node, "killed");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher =
          to(messaging, topic).configureProducer(p -> p.enableBatching(false)).open();
      Load load = new Load(publisher);
      try (load) {
        load.awaitMoreConfirmed(500);
        node.kill();
        eventually().until(() -> !isConnected(messaging));
        node.restart();
        load.awaitMoreConfirmed(500);
      }
      assertThat(count(messaging, "publisher.reconnects")).isPositive();
      load.assertOutcomesMatch(PublisherIncidentsTest.stored(node, topic));
    }
  }

  @ParameterizedTest
  @EnumSource(Cut.class)
  void connectionLoss_causesNoDuplicates_withDeduplication(Cut how, PulsarNode node)
      throws Exception {
    String topic = PublisherIncidentsTest.deduplicatingTopic(node, "cut");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<byte[]> publisher =
          to(messaging, topic)
              .timeout(TIMEOUT)
              .configureProducer(p -> p.producerName("cut-" + how).enableBatching(how != Cut.RESET))
              .open();
      int generation = firstGeneration(messaging);
      Load load = new Load(publisher);
      try (load) {
        for (int i = 1; i <= 3; i++) {
          load.awaitMoreConfirmed(200);
          int times = i;
          // The publisher gets no confirms, so Pulsar's client resends messages after the
          // connection loss.
          proxy.stall(Direction.FROM_BROKER);
          int sent = load.published.get();
          eventually().until(() -> load.published.get() > sent + 10);
          proxy.cut(how);
          proxy.unstall();
          eventually().until(() -> count(messaging, "publisher.reconnects") >= times);
        }
        load.awaitMoreConfirmed(200);
      }
      List<String> stored = PublisherIncidentsTest.stored(node, topic);
      assertThat(load.count(Kind.CONFIRMED)).isEqualTo(load.published.get());
      load.assertOutcomesMatch(stored);
      assertAscendingWithoutDuplicates(stored);
      assertThat(producers.get())
          .as("generation, which is higher if the producer was replaced")
          .isEqualTo(generation);
    }
  }

  @Test
  void producer_isNotReplacedWhenItsTopicIsUnloaded(PulsarNode node) throws Exception {
    String topic = keptTopic(node, "unloaded");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = to(messaging, topic).timeout(TIMEOUT).open();
      int generation = firstGeneration(messaging);
      Load load = new Load(publisher);
      try (load) {
        load.awaitMoreConfirmed(200);
        node.rest().unloadTopic(topic);
        load.awaitMoreConfirmed(200);
      }
      node.rest().send("POST", "persistent/public/default/" + topic + "/trim", "");
      load.assertOutcomesMatch(PublisherIncidentsTest.stored(node, topic));
      assertThat(producers.get()).isEqualTo(generation);
      assertThat(load.count(Kind.NACKED)).isZero();
    }
  }

  /**
   * The producer has a name. So the broker refuses another producer with this name until the first
   * one is closed.
   */
  @Test
  void producerWithoutConfirms_isReplaced_andPublishingContinues(PulsarNode node) throws Exception {
    String topic = newTopic(node, "silent");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<byte[]> publisher =
          to(messaging, topic)
              .timeout(Duration.ofSeconds(1))
              .configureProducer(p -> p.producerName("silent"))
              .open();
      int generation = firstGeneration(messaging);
      proxy.stall(Direction.FROM_BROKER);
      assertThat(outcome(publisher.publishAsync(text("0"))).kind()).isEqualTo(Kind.UNKNOWN);
      eventually().until(() -> !isConnected(messaging));

      proxy.unstall();

      eventually().until(() -> outcome(publisher.publishAsync(text("1"))).kind() == Kind.CONFIRMED);
      assertThat(producers.get()).isGreaterThan(generation);
    }
  }

  @Test
  void unreachableBroker_leavesMessagesUnsent(PulsarNode node) throws Exception {
    String topic = newTopic(node, "unreachable");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<byte[]> publisher = to(messaging, topic).open();
      Load load = new Load(publisher);
      try (load) {
        load.awaitMoreConfirmed(200);
        proxy.refuse();
        proxy.cut(Cut.RESET);
        eventually().until(() -> !isConnected(messaging));
        eventually().until(() -> load.count(Kind.NOT_SENT) > 0);
        NotSent unsent = (NotSent) outcome(publisher.publishAsync(text("-1")));
        assertThat(unsent.reason()).isEqualTo(Reason.NO_CONNECTION);
        assertThat(unsent.detail()).contains("no connection");
        proxy.accept();
        load.awaitMoreConfirmed(200);
      }
      load.assertOutcomesMatch(PublisherIncidentsTest.stored(node, topic));
    }
  }

  @Test
  void terminatedTopic_isNamedAsTheReasonForUnsentMessages(PulsarNode node) throws Exception {
    String topic = newTopic(node, "terminated");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = to(messaging, topic).timeout(Duration.ofSeconds(10)).open();
      assertThat(outcome(publisher.publishAsync(text("0"))).kind()).isEqualTo(Kind.CONFIRMED);

      node.rest().send("POST", "persistent/public/default/" + topic + "/terminate", "");
      Unconfirmed refused = (Unconfirmed) outcome(publisher.publishAsync(text("1")));

      // The broker also closes the producer. This can happen before or while the message is sent.
      assertThat(refused.kind()).isIn(Kind.NACKED, Kind.NOT_SENT, Kind.UNKNOWN);
      assertThat(refused.detail()).contains("terminated");
      eventually().until(() -> !isConnected(messaging));
      NotSent unsent = (NotSent) outcome(publisher.publishAsync(text("2")));
      assertThat(unsent.detail()).contains("erminated");
      assertThat(PublisherIncidentsTest.stored(node, topic)).containsExactly("0");
    }
  }

  @Test
  void sharedProducer_continuesAfterTheExclusiveProducerIsClosed(PulsarNode node) throws Exception {
    String topic = newTopic(node, "fenced");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = to(messaging, topic).open();
      assertThat(outcome(publisher.publishAsync(text("0"))).kind()).isEqualTo(Kind.CONFIRMED);

      try (Producer<byte[]> other =
          BrokerFixture.pulsarClient(node)
              .newProducer()
              .topic(topic)
              .accessMode(ProducerAccessMode.ExclusiveWithFencing)
              .create()) {
        awaitUnsent(publisher, "no connection");
        other.send("other".getBytes(UTF_8));
      }

      eventually().until(() -> isConnected(messaging));
      assertThat(outcome(publisher.publishAsync(text("1"))).kind()).isEqualTo(Kind.CONFIRMED);
      // The client keeps reconnecting, so an empty message that timed out can still be stored.
      assertThat(PublisherIncidentsTest.stored(node, topic))
          .startsWith("0", "other")
          .filteredOn(text -> !text.isEmpty())
          .containsExactly("0", "other", "1");
    }
  }

  @Test
  void exceededBacklogQuota_pausesPublishing(PulsarNode node) throws Exception {
    String topic = topic("quota");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      String path = "persistent/public/default/" + topic;
      node.rest().createTopic(topic);
      node.rest().createSubscriptionFromFirst(topic, "nobody");
      Publisher<byte[]> publisher = to(messaging, topic).open();
      Load load = new Load(publisher);
      try (load) {
        load.awaitMoreConfirmed(200);
        node.rest()
            .send(
                "POST",
                path + "/backlogQuota",
                "{\"limitSize\":10,\"policy\":\"producer_exception\"}");
        awaitUnsent(publisher, "uota");
        node.rest().send("DELETE", path + "/backlogQuota", "");
        load.awaitMoreConfirmed(200);
      }
      List<String> stored = PublisherIncidentsTest.stored(node, topic);
      stored.removeIf(String::isEmpty);
      load.assertOutcomesMatch(stored);
    }
  }

  /** Publishes empty messages until one is refused with this text in its reason. */
  private static void awaitUnsent(Publisher<byte[]> publisher, String reason) {
    eventually()
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(
            () ->
                assertThat(outcome(publisher.publishAsync(Message.of(new byte[0]))))
                    .isInstanceOfSatisfying(
                        NotSent.class, outcome -> assertThat(outcome.detail()).contains(reason)));
  }

  @Test
  void deletedTopic_isCreatedAgainByANewProducer(PulsarNode node) throws Exception {
    String topic = newTopic(node, "deleted");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = to(messaging, topic).timeout(TIMEOUT).open();
      assertThat(outcome(publisher.publishAsync(text("0"))).kind()).isEqualTo(Kind.CONFIRMED);

      node.rest().deleteTopic(topic);
      eventually()
          .until(() -> count(messaging, "publisher.reconnects") > 0 || !isConnected(messaging));

      assertThat(outcome(publisher.publishAsync(text("1"))).kind()).isEqualTo(Kind.CONFIRMED);
      assertThat(PublisherIncidentsTest.stored(node, topic)).containsExactly("1");
    }
  }
}
