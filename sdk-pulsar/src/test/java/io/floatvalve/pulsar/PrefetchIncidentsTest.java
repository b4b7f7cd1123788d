package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.from;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reproduces problems that other applications had with prefetched messages. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class PrefetchIncidentsTest {
  @ParameterizedTest
  @CsvSource({"Exclusive, 0", "Failover, 1"})
  void pausedConsumer_staysPausedAfterAReconnect(
      SubscriptionType type, int maxRedeliveries, PulsarNode node) throws Exception {
    String topic = topic("incident");
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      MessageConsumer consumer =
          from(messaging, topic)
              .ordered()
              .concurrency(1)
              .prefetch(11)
              .subscriptionType(type)
              .start(delivery -> handled.add(numberOf(delivery)));
      send(node, topic, 0, 15);
      eventually().until(() -> handled.size() == 15 && backlog(node, topic) == 0);
      assertThat(consumer.pause(TIMEOUT)).isTrue();
      send(node, topic, 15, 105);
      eventually().until(() -> count(messaging, "consumer.waiting") == 10);
      tap.clear();

      proxy.cut(FaultProxy.Cut.RESET);
      eventually()
          .until(() -> tap.permitsGranted() >= 10 && count(messaging, "consumer.waiting") == 10);

      assertThat(handled).hasSize(15);
      // If the broker's report of the active consumer is late, the consumer drops its 10 messages
      // and requests them again. An Exclusive subscription has no such report.
      long permits = tap.permitsGranted();
      int redeliveries = tap.frames(PulsarFrame.RedeliverUnacknowledged.class).size();
      assertThat(redeliveries).isLessThanOrEqualTo(maxRedeliveries);
      assertThat(permits).isLessThanOrEqualTo(11 + 10 * redeliveries); // one is for the retry topic
      consumer.resume();
      eventually().until(() -> handled.size() >= 105);
      assertThat(handled)
          .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 105).boxed().toList());
    }
  }

  @Test
  void corruptBatches_doNotStopTheConsumer() throws Exception {
    // Pulsar's client verifies checksums only if the broker does not add entry metadata to
    // messages.
    try (PulsarNode node =
        PulsarNode.start(List.of("exposingBrokerEntryMetadataToClientEnabled=false"))) {
      String topic = topic("incident");
      send(node, topic, 0, 3000, 100);
      Map<Integer, Integer> handled = new ConcurrentHashMap<>();
      BatchCorrupter corrupter = new BatchCorrupter();
      try (FaultProxy proxy = node.openProxy().tap(corrupter);
          PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
        from(messaging, topic)
            .prefetch(300)
            .start(delivery -> handled.merge(numberOf(delivery), 1, Integer::sum));

        // Pulsar's client acknowledges batches that it cannot read. Their messages are lost, but
        // Floatvalve counts the batches.
        eventually()
            .untilAsserted(
                () ->
                    assertThat(handled.size() + 100 * count(messaging, "consumer.unreadable"))
                        .as("%s; corrupted messages: %s", messaging.explain(), corrupter.corrupted)
                        .isGreaterThanOrEqualTo(3000));
        assertThat(count(messaging, "consumer.unreadable")).isGreaterThanOrEqualTo(9);
        eventually().until(() -> backlog(node, topic) == 0);
      }
    }
  }

  @Test
  void batchLargerThanThePrefetch_doesNotBlockOtherMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Map<Integer, Integer> handled = new ConcurrentHashMap<>();
    AtomicInteger byOther = new AtomicInteger();
    CountDownLatch go = new CountDownLatch(1);
    send(node, topic, 0, 100, 100);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      from(messaging, topic)
          .prefetch(1)
          .name("slow")
          .start(
              delivery -> {
                go.await();
                handled.merge(numberOf(delivery), 1, Integer::sum);
                TimeUnit.MILLISECONDS.sleep(50);
              });
      eventually().until(() -> count(messaging, "consumer.waiting") == 99);

      eventually()
          .untilAsserted(() -> assertThat(count(messaging, "consumer.handlers.busy")).isEqualTo(1));

      from(messaging, topic)
          .prefetch(1)
          .name("other")
          .start(
              delivery -> {
                byOther.incrementAndGet();
                handled.merge(numberOf(delivery), 1, Integer::sum);
              });
      assertThat(awaitFinding(messaging, "other", "other-consumer-has-messages").problem())
          .contains("has received 100 of", "larger than its prefetch");

      send(node, topic, 100, 1100, 100);
      eventually().until(() -> byOther.get() == 1000);
      go.countDown();
      eventually().until(() -> handled.size() == 1100);
      assertThat(handled).containsValue(1).doesNotContainValue(2);
    }
  }

  @Test
  void prefetch_staysBelowTheLimitOfUnackedMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setMaxUnackedMessagesPerConsumer(50);
    send(node, topic, 0, 500);
    AtomicInteger handled = new AtomicInteger();
    AtomicBoolean blocked = new AtomicBoolean();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      from(messaging, topic)
          .concurrency(4)
          .prefetch(24)
          .configureConsumer(c -> c.acknowledgmentGroupTime(0, TimeUnit.SECONDS))
          .start(
              delivery -> {
                // Some calls are slow, so that prefetched messages stay unacknowledged for a while.
                if (handled.incrementAndGet() % 50 == 0) {
                  TimeUnit.MILLISECONDS.sleep(200);
                }
              });

      eventually()
          .pollInterval(Duration.ofMillis(10))
          .until(
              () -> {
                var stats = node.rest().topicStats(topic);
                if (stats.number("subscriptions", "s", "unackedMessages") >= 50) {
                  blocked.set(true);
                }
                return handled.get() >= 500;
              });
      assertThat(blocked).isFalse();
    }
    // The next consumer allows 1,000 unacknowledged messages, but the broker allows only 50.
    send(node, topic, 500, 1000);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      PullConsumer<byte[]> consumer = from(messaging, topic).name("pulling").prefetch(1_000).pull();
      for (int i = 0; i < 50; i++) {
        Delivery<byte[]> next = Objects.requireNonNull(consumer.poll(TIMEOUT));
        if (i < 10) {
          assertThat(next.ack()).isTrue();
        }
      }
      Health.Finding full = awaitFinding(messaging, "pulling", "unacknowledged-limit");
      Matcher unacked =
          Pattern.compile("(\\d+) are unacknowledged, of at most 50\\b").matcher(full.problem());
      assertThat(unacked.find()).as(full.problem()).isTrue();
      assertThat(full.advice())
          .contains("at least " + (Long.parseLong(unacked.group(1)) - 25) + " messages");
    }
  }

  /** Waits until the first finding of a consumer has this code. */
  private static Health.Finding awaitFinding(
      PulsarMessaging messaging, String consumer, String code) {
    return eventually()
        .until(
            () ->
                messaging.health().findings().stream()
                    .filter(each -> each.source().contains(consumer))
                    .toList(),
            all -> !all.isEmpty() && all.get(0).code().equals(code))
        .get(0);
  }

  private static PulsarConsumerBuilder<byte[]> byKey(PulsarMessaging messaging, String topic) {
    return from(messaging, topic).orderedBy(Message::key).concurrency(20);
  }

  @Test
  void messagesOfAKey_stayInOrder_whenTheKeyMovesToANewConsumer(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Map<String, Queue<Integer>> byKey = new ConcurrentHashMap<>();
    AtomicInteger total = new AtomicInteger();
    AtomicInteger byNewConsumer = new AtomicInteger();
    CountDownLatch go = new CountDownLatch(1);
    sendKeyed(node, topic, "k", 0, 200);
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      byKey(messaging, topic)
          .prefetch(220)
          .name("oldConsumer")
          .start(
              delivery -> {
                go.await();
                addNumber(byKey, delivery);
                total.incrementAndGet();
              });
      eventually().until(() -> count(messaging, "consumer.handlers.busy") == 20);
      byKey(messaging, topic)
          .name("newConsumer")
          .start(
              delivery -> {
                addNumber(byKey, delivery);
                byNewConsumer.incrementAndGet();
                total.incrementAndGet();
              });
      sendKeyed(node, topic, "k", 200, 400);
      sendKeyed(node, topic, "z", 0, 200);
      eventually().until(() -> byNewConsumer.get() > 0);
      assertThat(awaitFinding(messaging, "newConsumer", "keys-draining").problem())
          .containsPattern("[1-9]\\d* key ranges .* until consumer .+ acknowledges [1-9]");

      go.countDown();
      eventually().until(() -> total.get() >= 600);

      assertThat(total).hasValue(600);
      assertThat(byKey.values()).allSatisfy(each -> assertThat(List.copyOf(each)).isSorted());
    }
  }

  private static void addNumber(
      Map<String, Queue<Integer>> numbersByKey, Delivery<byte[]> delivery) {
    numbersByKey
        .computeIfAbsent(
            String.valueOf(delivery.message().key()), key -> new ConcurrentLinkedQueue<>())
        .add(numberOf(delivery));
  }

  private static void sendKeyed(PulsarNode node, String topic, String prefix, int from, int to)
      throws Exception {
    try (Producer<byte[]> producer =
        BrokerFixture.pulsarClient(node)
            .newProducer()
            .topic(topic)
            .enableBatching(false)
            .create()) {
      for (int i = from; i < to; i++) {
        producer
            .newMessage()
            .key(prefix + i % 20)
            .value(Integer.toString(i).getBytes(UTF_8))
            .sendAsync();
      }
      producer.flush();
    }
  }

  @Test
  void prefetch_growsForAFastHandler(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 0, 20_000, 100);
    CountDownLatch go = new CountDownLatch(1);
    AtomicInteger handled = new AtomicInteger();
    AtomicLong highest = new AtomicLong();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      from(messaging, topic)
          .start(
              delivery -> {
                go.await();
                TimeUnit.MICROSECONDS.sleep(100);
                handled.incrementAndGet();
              });
      long first = count(messaging, "consumer.prefetch");
      go.countDown();

      eventually()
          .pollInterval(Duration.ofMillis(20))
          .until(
              () -> {
                highest.accumulateAndGet(count(messaging, "consumer.prefetch"), Math::max);
                return handled.get() >= 20_000;
              });
      assertThat(highest.get()).isGreaterThan(4 * Math.max(1, first));
    }
  }
}
