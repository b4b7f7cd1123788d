package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.from;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.health.DeliveryFinding;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Producer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reproduces problems that other applications had with prefetched messages. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class PrefetchIncidentsTest {
  @Test
  void pausedConsumer_handlesNoPrefetchedMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer consumer =
            messaging.consumer(from(topic).withPrefetchPolicy(PrefetchPolicy.fixed(100)))) {
      consumer.handle(
          delivery -> {
            handled.add(numberOf(delivery));
            return Settlement.ack();
          });
      consumer.pause();
      send(node, topic, 0, 500);
      await().atMost(TIMEOUT).until(() -> consumer.status().waiting() == 100);

      assertThat(handled).isEmpty();
      consumer.resume();
      await().atMost(TIMEOUT).until(() -> handled.size() >= 500);
      assertThat(handled)
          .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 500).boxed().toList());
    }
  }

  @Test
  void pausedConsumer_staysPausedAfterAReconnect(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        Engine messaging = BrokerFixture.messaging(BrokerFixture.through(proxy));
        Consumer consumer =
            messaging.consumer(from(topic).withPrefetchPolicy(PrefetchPolicy.fixed(10)))) {
      consumer.handle(
          delivery -> {
            handled.add(numberOf(delivery));
            return Settlement.ack();
          });
      send(node, topic, 0, 15);
      await().atMost(TIMEOUT).until(() -> handled.size() == 15 && backlog(node, topic) == 0);
      consumer.pause();
      send(node, topic, 15, 105);
      await().atMost(TIMEOUT).until(() -> consumer.status().waiting() == 10);
      tap.clear();

      proxy.cut(FaultProxy.Cut.RESET);
      await()
          .atMost(TIMEOUT)
          .until(() -> tap.permitsGranted() >= 10 && consumer.status().waiting() == 10);

      assertThat(handled).hasSize(15);
      assertThat(tap.permitsGranted()).isLessThanOrEqualTo(11); // 10, and one for the retry topic
      consumer.resume();
      await().atMost(TIMEOUT).until(() -> handled.size() >= 105);
      assertThat(handled)
          .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 105).boxed().toList());
    }
  }

  @Test
  @Tag("slow")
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
          Engine messaging = BrokerFixture.messaging(BrokerFixture.through(proxy));
          Consumer consumer =
              messaging.consumer(from(topic).withPrefetchPolicy(PrefetchPolicy.fixed(300)))) {
        consumer.handle(
            delivery -> {
              handled.merge(numberOf(delivery), 1, Integer::sum);
              return Settlement.ack();
            });

        // Pulsar's client acknowledges batches that it cannot read. Their messages are lost, but
        // Floatvalve counts the batches.
        await()
            .atMost(TIMEOUT)
            .untilAsserted(
                () ->
                    assertThat(handled.size() + 100 * consumer.status().broken())
                        .as("%s; corrupted messages: %s", consumer.status(), corrupter.corrupted)
                        .isGreaterThanOrEqualTo(3000));
        assertThat(consumer.status().broken()).isGreaterThanOrEqualTo(9);
        await().atMost(TIMEOUT).until(() -> backlog(node, topic) == 0);
      }
    }
  }

  @Test
  @Tag("slow")
  void batchLargerThanThePrefetch_doesNotBlockOtherMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Map<Integer, Integer> handled = new ConcurrentHashMap<>();
    AtomicInteger byOther = new AtomicInteger();
    CountDownLatch go = new CountDownLatch(1);
    send(node, topic, 0, 100, 100);
    ConsumerSettings settings =
        from(topic).withPrefetchPolicy(PrefetchPolicy.fixed(1)).withConcurrency(1);
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer slow = messaging.consumer(settings)) {
      slow.handle(
          delivery -> {
            go.await();
            handled.merge(numberOf(delivery), 1, Integer::sum);
            TimeUnit.MILLISECONDS.sleep(50);
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> slow.status().waiting() == 99);
      assertThat(slow.status().unusedPrefetch()).isNegative();
      assertThat(slow.status().inHandlers()).isEqualTo(1);

      try (Consumer other = messaging.consumer(settings)) {
        other.handle(
            delivery -> {
              byOther.incrementAndGet();
              handled.merge(numberOf(delivery), 1, Integer::sum);
              return Settlement.ack();
            });
        messaging.setStatisticsReader(admin(node));
        DeliveryFinding.OtherConsumerHasMessages starved =
            awaitFinding(other::explain, DeliveryFinding.OtherConsumerHasMessages.class);
        assertThat(starved.otherUnusedPrefetch().orElse(0)).isNegative();
        assertThat(starved.unacked()).isEqualTo(100);
        assertThat(starved.evidence().toString()).contains("larger than its prefetch");

        send(node, topic, 100, 1100, 100);
        await().atMost(TIMEOUT).until(() -> byOther.get() == 1000);
        go.countDown();
        await().atMost(TIMEOUT).until(() -> handled.size() == 1100);
        assertThat(handled).containsValue(1).doesNotContainValue(2);
      }
    }
  }

  @Test
  void blockedConsumer_leavesTheBacklogToOtherConsumers(PulsarNode node) throws Exception {
    String topic = topic("incident");
    send(node, topic, 0, 800);
    AtomicInteger byOther = new AtomicInteger();
    CountDownLatch stuck = new CountDownLatch(1);
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer busy = messaging.consumer(from(topic).withConcurrency(1))) {
      busy.handle(
          delivery -> {
            stuck.await();
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> busy.status().inHandlers() == 1);
      try (Consumer other = messaging.consumer(from(topic))) {
        other.handle(
            delivery -> {
              byOther.incrementAndGet();
              return Settlement.ack();
            });

        await().atMost(TIMEOUT).until(() -> byOther.get() >= 720);
        stuck.countDown();
        await().atMost(TIMEOUT).until(() -> backlog(node, topic) == 0);
      }
    }
  }

  @Test
  void batches_areReceived_withAPrefetchOfOne(PulsarNode node) throws Exception {
    String topic = topic("incident");
    AtomicInteger handled = new AtomicInteger();
    assertThatThrownBy(() -> PrefetchPolicy.fixed(0)).isInstanceOf(IllegalArgumentException.class);
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer consumer =
            messaging.consumer(from(topic).withPrefetchPolicy(PrefetchPolicy.fixed(1)))) {
      consumer.handle(
          delivery -> {
            handled.incrementAndGet();
            return Settlement.ack();
          });

      send(node, topic, 0, 5);
      send(node, topic, 5, 10, 5);

      await().atMost(TIMEOUT).until(() -> handled.get() == 10);
    }
  }

  @Test
  void adaptivePrefetch_staysBelowTheLimitOfUnackedMessages(PulsarNode node) throws Exception {
    String topic = topic("incident");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setMaxUnackedMessagesPerConsumer(50);
    send(node, topic, 0, 500);
    AtomicInteger handled = new AtomicInteger();
    AtomicBoolean blocked = new AtomicBoolean();
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer consumer =
            messaging.consumer(
                from(topic)
                    .withConcurrency(4)
                    .withPrefetchPolicy(PrefetchPolicy.adaptive().withBounds(2, 20))
                    .withNative(
                        SubscriptionSettings.with(
                            c -> c.acknowledgmentGroupTime(0, TimeUnit.SECONDS))))) {
      consumer.handle(
          delivery -> {
            // Some calls are slow, so that prefetched messages stay unacknowledged for a while.
            if (handled.incrementAndGet() % 50 == 0) {
              TimeUnit.MILLISECONDS.sleep(200);
            }
            return Settlement.ack();
          });

      await()
          .pollInterval(Duration.ofMillis(10))
          .atMost(TIMEOUT)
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
    try (Engine messaging = BrokerFixture.messaging(node);
        PullConsumer consumer =
            messaging.pullConsumer(
                from(topic)
                    .withMaxUnsettled(1_000)
                    .withPrefetchPolicy(PrefetchPolicy.fixed(100))
                    .withCloseTimeout(Duration.ZERO))) {
      messaging.setStatisticsReader(admin(node));
      for (int i = 0; i < 50; i++) {
        Delivery next = consumer.receive(TIMEOUT).orElseThrow();
        if (i < 10) {
          var unused = next.settle(Settlement.ack());
        }
      }
      DeliveryFinding.UnacknowledgedLimit full =
          awaitFinding(consumer::explain, DeliveryFinding.UnacknowledgedLimit.class);
      assertThat(full.limit()).isEqualTo(50);
      assertThat(full.more()).isEqualTo(full.unacked() - 25);
      assertThat(full.what()).contains(Long.toString(full.unacked()));
    }
  }

  private static BrokerStatisticsReader admin(PulsarNode node) {
    return AdminReader.of(node.adminUrl(), null, Duration.ofMillis(200));
  }

  /** Waits until the first problem that {@code explain} reports is of this type. */
  private static <F extends Finding> F awaitFinding(Supplier<Explanation> explain, Class<F> kind) {
    return kind.cast(
        await()
            .atMost(TIMEOUT)
            .until(
                () -> explain.get().findings(),
                all -> !all.isEmpty() && kind.isInstance(all.get(0)))
            .get(0));
  }

  @Test
  void messagesOfAKey_stayInOrder_whenTheKeyMovesToANewConsumer(PulsarNode node) throws Exception {
    String topic = topic("incident");
    Map<String, Queue<Integer>> byKey = new ConcurrentHashMap<>();
    AtomicInteger total = new AtomicInteger();
    AtomicInteger byNewConsumer = new AtomicInteger();
    CountDownLatch go = new CountDownLatch(1);
    ConsumerSettings settings = from(topic).withOrdering(Ordering.BY_KEY).withConcurrency(20);
    sendKeyed(node, topic, "k", 0, 200);
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer oldConsumer =
            messaging.consumer(settings.withPrefetchPolicy(PrefetchPolicy.fixed(200)))) {
      oldConsumer.handle(
          delivery -> {
            go.await();
            addNumber(byKey, delivery);
            total.incrementAndGet();
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> oldConsumer.status().inHandlers() == 20);
      try (Consumer newConsumer = messaging.consumer(settings)) {
        newConsumer.handle(
            delivery -> {
              addNumber(byKey, delivery);
              byNewConsumer.incrementAndGet();
              total.incrementAndGet();
              return Settlement.ack();
            });
        sendKeyed(node, topic, "k", 200, 400);
        sendKeyed(node, topic, "z", 0, 200);
        await().atMost(TIMEOUT).until(() -> byNewConsumer.get() > 0);
        messaging.setStatisticsReader(admin(node));
        DeliveryFinding.KeysDraining draining =
            awaitFinding(newConsumer::explain, DeliveryFinding.KeysDraining.class);
        assertThat(draining.keys()).isPositive();
        assertThat(draining.unacked()).isPositive();
        assertThat(draining.holder()).isNotEmpty();

        go.countDown();
        await().atMost(TIMEOUT).until(() -> total.get() >= 600);

        assertThat(total).hasValue(600);
        assertThat(byKey.values()).allSatisfy(each -> assertThat(List.copyOf(each)).isSorted());
      }
    }
  }

  private static void addNumber(Map<String, Queue<Integer>> numbersByKey, Delivery delivery) {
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
    AtomicInteger handled = new AtomicInteger();
    AtomicInteger highest = new AtomicInteger();
    try (Engine messaging = BrokerFixture.messaging(node);
        Consumer consumer = messaging.consumer(from(topic))) {
      int first = consumer.status().prefetch();
      consumer.handle(
          delivery -> {
            TimeUnit.MICROSECONDS.sleep(100);
            handled.incrementAndGet();
            return Settlement.ack();
          });

      await()
          .pollInterval(Duration.ofMillis(20))
          .atMost(TIMEOUT)
          .until(
              () -> {
                highest.accumulateAndGet(consumer.status().prefetch(), Math::max);
                return handled.get() >= 20_000;
              });
      assertThat(highest.get()).isGreaterThan(4 * Math.max(1, first));
    }
  }
}
