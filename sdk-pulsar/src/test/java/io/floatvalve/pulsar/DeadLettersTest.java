package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.internal.client.TopicNames.full;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.floatvalve.DeadLetters;
import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import io.floatvalve.pulsar.internal.admin.SubscriptionKeeper;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarLimits;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.ReplayProgress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.DeadLetterPolicy;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@NeedsPulsar(ownProcess = true)
@Timeout(180)
final class DeadLettersTest {
  private final String topic = BrokerFixture.topic("replay");
  private final String dead = topic + "-dead";
  private final Notes notes = new Notes();

  private static final class Notes implements DeadLetters.Listener {
    final List<String> lines = new ArrayList<>();

    @Override
    public void replayed(String destination) {
      lines.add("to " + destination);
    }

    @Override
    public void skipped(String subscription) {
      lines.add("skipped " + subscription);
    }
  }

  private static Delivery<byte[]> next(PullConsumer<byte[]> consumer) throws Exception {
    return Objects.requireNonNull(consumer.poll(BrokerFixture.TIMEOUT));
  }

  @Test
  void sharedDeadLetterTopic_replaysOnlyToTheOneThatFailed(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        var ours =
            BrokerFixture.from(messaging, topic)
                .configureConsumer(c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))
                .orderedBy(Message::key)
                .deadLetter(dead)
                .pull();
        var theirs =
            messaging.consumer(topic).subscription("other").ordered().deadLetter(dead).pull()) {
      BrokerFixture.send(node, topic, 0, 2);
      next(theirs).deadLetter("theirs");
      next(theirs).ack();
      next(ours).ack();
      next(ours).deadLetter("ours");
      eventually().ignoreExceptions().until(() -> BrokerFixture.backlog(node, dead) == 2);

      assertThat(messaging.deadLetters(dead).subscription("s").listener(notes).replay())
          .isEqualTo(1);

      assertThat(notes.lines).containsExactly("skipped other", "to " + full(topic) + "-s-RETRY");
      eventually().until(() -> BrokerFixture.backlog(node, dead) == 0);
      List<String> kept = new ArrayList<>();
      messaging.deadLetters(dead).subscription("other").forEach(each -> kept.add(each.reason()));
      assertThat(kept).containsExactly("theirs");
      assertThat(BrokerFixture.numberOf(next(ours))).isEqualTo(1);
      assertThat(node.rest().topicStats(topic).number("msgInCounter")).isEqualTo(2);
    }
  }

  @Test
  void partitionsAndBatches_areReadOnce(PulsarNode node) throws Exception {
    node.rest().createPartitionedTopic(dead, 3);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      for (String name : List.of(topic, dead)) {
        SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
      }
      BrokerFixture.send(node, dead + "-partition-0", 0, 100, 7);
      BrokerFixture.send(node, dead + "-partition-2", 100, 200);
      DeadLetters letters = messaging.deadLetters(dead).subscription("s");

      assertThatThrownBy(letters.defaultOrigin(topic + "-missing")::replay)
          .hasMessageContaining("not 200 more");
      assertThat(letters.defaultOrigin(topic).replay()).isEqualTo(200);

      assertThat(BrokerFixture.backlog(node, topic + "-s-RETRY")).isEqualTo(200);
      assertThat(letters.forEach(each -> {})).isZero();
    }
  }

  @Test
  void deletionThatLosesItsConnection_leavesNothingThatItHasCounted(PulsarNode node)
      throws Exception {
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), dead, "s").get();
    BrokerFixture.send(node, dead, 0, 20);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      var seen = new AtomicInteger();
      var letters = messaging.deadLetters(dead).subscription("s");

      long deleted =
          letters.delete(
              each -> {
                if (seen.incrementAndGet() == 20) {
                  node.rest().unloadTopic(dead);
                }
              });

      assertThat(deleted).isEqualTo(20);
      assertThat(BrokerFixture.backlog(node, dead)).isZero();
    }
  }

  @Test
  void deletionWhoseMessagingIsClosed_doesNotWaitForAConnection(PulsarNode node) throws Exception {
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), dead, "s").get();
    BrokerFixture.send(node, dead, 0, 1);
    var ended = new CompletableFuture<Throwable>();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      var letters = messaging.deadLetters(dead).subscription("s");
      Runnable close = messaging::close;
      Runnable closeAndStartTheClock =
          () -> {
            close.run();
            var unused = ended.orTimeout(20, TimeUnit.SECONDS);
          };

      ended.complete(catchThrowable(() -> letters.delete(each -> {}, closeAndStartTheClock)));
    }

    assertThat(ended.get()).isInstanceOf(MessagingException.class);
    assertThat(BrokerFixture.backlog(node, dead)).isEqualTo(1);
  }

  /** A producer still opens. */
  private static void rejectAllMessages(PulsarNode node, String topic) {
    String limit = "persistent/public/default/" + topic + "/maxMessageSize";
    node.rest().send("POST", limit, "1");
    eventually().until(() -> node.rest().send("GET", limit, "").equals("1"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void deadLetterThatTheBrokerRejects_staysInItsTopic(boolean terminated, PulsarNode node)
      throws Exception {
    node.rest().createTopic(dead);
    if (terminated) {
      node.rest().send("POST", "persistent/public/default/" + dead + "/terminate", "");
    } else {
      rejectAllMessages(node, dead);
    }
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      BrokerFixture.from(messaging, topic)
          .deadLetter(dead)
          .start(each -> each.deadLetter("invalid"));
      BrokerFixture.send(node, topic, 0, 1);
      BrokerFixture.awaitFinding(
          messaging, "dead-letters-refused", terminated ? "terminated" : "size");
    }

    assertThat(BrokerFixture.backlog(node, dead)).isZero();
    assertThat(BrokerFixture.backlog(node, topic)).isOne();
  }

  @Test
  void replayThatTheBrokerRejects_keepsTheDeadLetters(PulsarNode node) throws Exception {
    for (String name : List.of(topic, dead)) {
      SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
    }
    BrokerFixture.send(node, dead, 0, 3);
    rejectAllMessages(node, topic);

    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      DeadLetters letters = messaging.deadLetters(dead).subscription("s");
      assertThatThrownBy(letters.replayTo(topic)::replay).hasMessageContaining("not 3 more");
    }

    assertThat(BrokerFixture.backlog(node, topic)).isZero();
    assertThat(BrokerFixture.backlog(node, dead)).isEqualTo(3);
  }

  @Test
  void wrongSubscription_isNotCreated(PulsarNode node) {
    node.rest().createTopic(dead);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      assertThatThrownBy(messaging.deadLetters(dead)::replay)
          .hasMessageContaining("set the subscription");
      assertThatThrownBy(messaging.deadLetters(dead + "-typo").subscription("s")::replay)
          .hasMessageContaining("the topic does not exist");
      assertThatThrownBy(messaging.deadLetters(dead).subscription("typo")::replay)
          .hasMessageContainingAll("does not exist", "initialSubscriptionName");
      eventually().until(() -> node.rest().topicStats(dead).names("subscriptions").isEmpty());
    }
  }

  private static long backlog(PulsarNode node, String topic, String subscription) {
    return node.rest().topicStats(topic).number("subscriptions", subscription, "msgBacklog");
  }

  /**
   * Lets a consumer of Pulsar's client fail on 5 messages, which the subscription "audit" keeps.
   */
  private Consumer<byte[]> failPlainly(PulsarNode node, boolean retry) throws Exception {
    Consumer<byte[]> plain =
        BrokerFixture.pulsarClient(node)
            .newConsumer()
            .topic(topic)
            .subscriptionName("s")
            .subscriptionType(SubscriptionType.Shared)
            .enableRetry(retry)
            .negativeAckRedeliveryDelay(1, TimeUnit.MILLISECONDS)
            .deadLetterPolicy(
                DeadLetterPolicy.builder()
                    .maxRedeliverCount(1)
                    .deadLetterTopic(dead)
                    .initialSubscriptionName("audit")
                    .build())
            .subscribe();
    BrokerFixture.send(node, topic, 0, 5);
    for (int i = 0; i < 10; i++) {
      plain.negativeAcknowledge(plain.receive());
    }
    eventually()
        .ignoreExceptions()
        .until(() -> backlog(node, dead, "audit") == 5 && backlog(node, topic, "s") == 0);
    return plain;
  }

  private static void assertReceivesAll(Consumer<byte[]> plain) throws Exception {
    List<String> received = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      received.add(new String(plain.receive().getData(), UTF_8));
    }
    assertThat(received).containsExactlyInAnyOrder("0", "1", "2", "3", "4");
  }

  @Test
  void plainLettersOfAnotherSubscription_areReplayed(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        Consumer<byte[]> plain = failPlainly(node, true)) {
      DeadLetters letters = messaging.deadLetters(dead).subscription("audit");

      assertThat(letters.filter(each -> each.failedAt() != null).replay()).isEqualTo(5);

      assertReceivesAll(plain);
    }
  }

  @Test
  void plainConsumerWithoutRetries_needsAChosenTopic(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        Consumer<byte[]> plain = failPlainly(node, false)) {
      DeadLetters letters = messaging.deadLetters(dead).subscription("audit").listener(notes);
      node.rest().createTopic(topic + "-unread");

      assertThatThrownBy(letters::replay)
          .hasMessageContainingAll("not 5 more", "nobody reads " + full(topic) + "-s-RETRY");
      assertThatThrownBy(letters.replayTo(topic + "-unread")::replay)
          .hasMessageContainingAll("not 5 more", "no subscription 's'");
      assertThat(letters.replayTo(topic).replay()).isEqualTo(5);

      assertThat(notes.lines).containsOnly("to " + full(topic));
      assertReceivesAll(plain);
    }
  }

  @Test
  void subscriptionThatMayLackTheLetters_drainsNothing(PulsarNode node) throws Exception {
    failPlainly(node, false).close();
    node.rest().createSubscription(dead, "s");
    node.rest().createSubscription(topic, "audit");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      assertThat(messaging.deadLetters(dead).subscription("audit").listener(notes).replay())
          .isZero();
    }

    assertThat(notes.lines).hasSize(5).containsOnly("skipped s");
    assertThat(backlog(node, dead, "audit")).isEqualTo(5);
  }

  @Test
  void letterFromBeforeItsSubscription_isNotDrained(PulsarNode node) throws Exception {
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), topic, "s").get();
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), dead, "s").get();
    try (var producer = BrokerFixture.pulsarClient(node).newProducer().topic(dead).create()) {
      producer
          .newMessage()
          .property("x-floatvalve-origin-topic", full(topic))
          .property("floatvalve-origin-subscription", "other")
          .value(new byte[1])
          .send();
    }
    node.rest().createSubscription(dead, "other");

    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      assertThat(messaging.deadLetters(dead).subscription("s").listener(notes).replay()).isZero();
    }

    assertThat(notes.lines).containsExactly("skipped other");
    assertThat(backlog(node, dead, "s")).isOne();
  }

  @Test
  void chosenTopicWithoutASubscription_getsNoLetter(PulsarNode node) throws Exception {
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), dead, "s").get();
    node.rest().createTopic(topic);
    BrokerFixture.send(node, dead, 0, 1);

    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      assertThatThrownBy(messaging.deadLetters(dead).subscription("s").replayTo(topic)::replay)
          .hasMessageContaining("no subscription 's'");
    }

    assertThat(backlog(node, dead, "s")).isOne();
  }

  @Test
  void lettersOfManyPartitions_needOneProducer(PulsarNode node) throws Exception {
    String namespace = "public/" + BrokerFixture.topic("few");
    String origin = full(namespace + "/orders");
    node.rest().createNamespace(namespace);
    node.rest().createPartitionedTopic(origin, 4);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      try (var consumer = BrokerFixture.from(messaging, origin).deadLetter(dead).pull()) {
        BrokerFixture.send(node, origin, 0, 20, 1);
        for (int i = 0; i < 20; i++) {
          next(consumer).deadLetter("bad");
        }
        eventually().ignoreExceptions().until(() -> backlog(node, dead, "s") == 20);
      }
      node.rest().send("POST", "namespaces/" + namespace + "/maxProducersPerTopic", "1");

      assertThat(messaging.deadLetters(dead).subscription("s").replay()).isEqualTo(20);
    }
  }

  @Test
  void archiveOfADeadLetterTopic_isNotDrained(PulsarNode node) throws Exception {
    SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), dead, "archive").get();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        var consumer = BrokerFixture.from(messaging, topic).deadLetter(dead).pull()) {
      BrokerFixture.send(node, topic, 0, 1);
      next(consumer).deadLetter("bad");
      eventually().until(() -> backlog(node, dead, "archive") == 1);

      assertThat(messaging.deadLetters(dead).subscription("archive").replay()).isZero();
    }

    assertThat(backlog(node, dead, "archive")).isEqualTo(1);
  }

  @Test
  void lateConfirms_areAwaitedForManyMessagesAtOnce(PulsarNode node) throws Exception {
    for (String name : List.of(topic, dead)) {
      SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
    }
    BrokerFixture.send(node, dead, 0, 200);
    ReplayProgress progress = new ReplayProgress();

    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(300));
      DeadLetters letters = messaging.deadLetters(dead).subscription("s").defaultOrigin(topic);
      assertThat(progress.watch(letters).replay()).isEqualTo(200);
    }

    assertThat(progress.mostPending()).isGreaterThan(30);
    assertThat(BrokerFixture.backlog(node, topic + "-s-RETRY")).isEqualTo(200);
    eventually().untilAsserted(() -> assertThat(BrokerFixture.backlog(node, dead)).isZero());
  }

  @ParameterizedTest
  @CsvSource({"1,-1,45", "-1,60000,26"})
  void publishRateOfTheNamespace_slowsAReplayDown(
      int messages, long bytes, int count, PulsarNode node) throws Exception {
    String namespace = "public/" + topic.substring(topic.lastIndexOf('/') + 1);
    String origin = full(namespace + "/orders");
    node.rest().createNamespace(namespace);
    node.rest().namespaceLimits(namespace).setPublishRate(new PulsarLimits.Rate(messages, bytes));
    for (String name : List.of(origin, dead)) {
      SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
    }
    byte[] incompressible = new byte[100_000];
    new Random(1).nextBytes(incompressible);

    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      messaging.publisher(dead).open().publishAll(Collections.nCopies(count, incompressible));
      assertThat(messaging.deadLetters(dead).subscription("s").defaultOrigin(origin).replay())
          .isEqualTo(count);
    }

    assertThat(BrokerFixture.backlog(node, origin + "-s-RETRY")).isEqualTo(count);
    eventually().untilAsserted(() -> assertThat(BrokerFixture.backlog(node, dead)).isZero());
  }

  @Test
  void interruptWhileConfirmsAreAwaited_repeatsNothing(PulsarNode node) throws Exception {
    for (String name : List.of(topic, dead)) {
      SubscriptionKeeper.create(BrokerFixture.pulsarClient(node), name, "s").get();
    }
    BrokerFixture.send(node, dead, 0, 200);
    DeadLetters.Listener interrupting =
        new DeadLetters.Listener() {
          private int replayed;

          @Override
          public void replayed(String destination) {
            if (++replayed == 20) {
              Thread.currentThread().interrupt();
            }
          }
        };

    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      proxy.rate(FaultProxy.Direction.TO_BROKER, 5_000);
      DeadLetters letters = messaging.deadLetters(dead).subscription("s").defaultOrigin(topic);
      assertThatThrownBy(letters.listener(interrupting)::replay)
          .hasMessageContaining("interrupted");
      assertThat(Thread.interrupted()).isTrue();
    }

    long replayed = BrokerFixture.backlog(node, topic + "-s-RETRY");
    assertThat(replayed).isBetween(20L, 199L);
    assertThat(BrokerFixture.backlog(node, dead)).isEqualTo(200 - replayed);
  }
}
