package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.settingsFor;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.health.DeliveryFinding;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Problems that other applications had with RabbitMQ consumers. */
@NeedsRabbit(ownProcess = true)
@Timeout(180)
class ConsumerIncidentsTest {
  private final RabbitNode node = RabbitNode.shared();
  private FaultProxy proxy;
  private AmqpTap tap;
  private ConsumerFixture fixture;

  @BeforeEach
  void connectThroughProxy() throws Exception {
    proxy = FaultProxy.to(node.host(), node.port());
    tap = AmqpTap.on(proxy);
    fixture = new ConsumerFixture(node, throughProxy().withHeartbeat(Duration.ofSeconds(2)));
  }

  @AfterEach
  void closeConnections() {
    fixture.close();
    proxy.close();
  }

  private ConnectionSettings throughProxy() {
    return ConnectionSettings.at(node.uri().replace(":" + node.port(), ":" + proxy.port()));
  }

  private static Set<Integer> numbers(int from, int to) {
    Set<Integer> all = ConcurrentHashMap.newKeySet();
    IntStream.range(from, to).forEach(all::add);
    return all;
  }

  @Test
  void changedPrefetch_isSentToTheBroker() throws Exception {
    String queue = fixture.queue("classic");
    AtomicInteger published = new AtomicInteger();

    try (Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue)
                .withConcurrency(4)
                .withNative(RabbitConsumerSettings.defaults().withRetryQueues(false)))) {
      consumer.handle(delivery -> Settlement.ack());
      // Publishes until the prefetch has changed.
      await()
          .atMost(TIMEOUT)
          .until(
              () -> {
                int from = published.getAndAdd(1_000);
                fixture.publish(queue, from, from + 1_000);
                return tap.methods("basic.consume").size() > 2;
              });
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == published.get());
    }

    List<Integer> prefetches =
        tap.methods("basic.qos").stream()
            .map(each -> Integer.parseInt(each.arguments().get("prefetch-count")))
            .toList();
    assertThat(prefetches).hasSizeGreaterThan(2).startsWith(1, 4 + 4 + 1);
    assertThat(prefetches.get(2)).isGreaterThan(prefetches.get(1));
    assertThat(tap.methods("basic.consume")).hasSize(prefetches.size());
  }

  @Test
  void prefetch_isNeverZero_andLimitsUnacknowledgedMessages() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 3_000);

    try (PullConsumer consumer =
        fixture.messaging.pullConsumer(
            settingsFor(queue).withMaxUnsettled(10).withPrefetchPolicy(PrefetchPolicy.fixed(20)))) {
      for (int i = 0; i < 10; i++) {
        assertThat(consumer.receive(TIMEOUT)).isPresent();
      }
      assertThat(consumer.receive(Duration.ofMillis(200))).isEmpty();

      await().atMost(TIMEOUT).until(() -> consumer.status().unusedPrefetch() == 0);
      // After the first message, the prefetch is 36: 20 messages that wait, 10 that the application
      // has received, and 6 for unsent acknowledgements.
      assertThat(fixture.ready(queue)).isEqualTo(3_000 - 1 - 20 - 10 - 6);
      assertThat(consumer.status().prefetch()).isEqualTo(1 + 20);
      assertThat(consumer.status().inHandlers()).isEqualTo(10);
      DeliveryFinding.UnacknowledgedLimit full =
          await()
              .atMost(TIMEOUT)
              .until(
                  () -> {
                    assertThat(consumer.receive(Duration.ofMillis(10))).isEmpty();
                    return consumer.explain().findings();
                  },
                  found ->
                      !found.isEmpty()
                          && found.get(0) instanceof DeliveryFinding.UnacknowledgedLimit)
              .stream()
              .map(DeliveryFinding.UnacknowledgedLimit.class::cast)
              .findFirst()
              .orElseThrow();
      assertThat(full.what()).contains("are unacknowledged");
      assertThat(full.unacked()).isEqualTo(10);
    }
    assertThat(tap.methods("basic.qos"))
        .filteredOn(each -> "false".equals(String.valueOf(each.arguments().get("global"))))
        .isNotEmpty()
        .allMatch(each -> !"0".equals(each.arguments().get("prefetch-count")));
  }

  @Test
  @Tag("slow")
  void slowConsumer_neitherBlocksPublishersNorLosesMessages() throws Exception {
    String queue = fixture.queue("classic");
    String other = fixture.queue("classic");
    fixture.publish(queue, 0, 6_000);
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue).withConcurrency(2).withPrefetchPolicy(PrefetchPolicy.fixed(3_000)));
    consumer.handle(
        delivery -> {
          handled.add(number(delivery));
          new CountDownLatch(1).await(50, TimeUnit.MILLISECONDS);
          return Settlement.ack();
        });
    await().atMost(TIMEOUT).until(() -> consumer.status().waiting() > 1_500);

    try (PublisherEngine publisher =
        fixture.messaging.publisher(
            PublisherSettings.to(Address.queue(other)).withTimeout(TIMEOUT))) {
      for (int i = 0; i < 5; i++) {
        var outcome = publisher.publish(Message.of(new byte[1])).get(60, TimeUnit.SECONDS);
        assertThat(outcome.kind()).isEqualTo(Kind.CONFIRMED);
      }
    }
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    await().atMost(TIMEOUT).until(() -> fixture.consumers(queue) == 0);

    Set<Integer> remaining = ConcurrentHashMap.newKeySet();
    fixture
        .broker
        .stored(Address.queue(queue))
        .forEach(each -> remaining.add(Integer.valueOf(each)));
    remaining.addAll(handled);
    assertThat(remaining).isEqualTo(numbers(0, 6_000));
    proxy.accept();
  }

  @Test
  void ackAfterReconnect_isIgnored_andAffectsNoOtherMessage() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 5);

    try (PullConsumer consumer = fixture.messaging.pullConsumer(settingsFor(queue))) {
      List<Delivery> before = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        before.add(consumer.receive(TIMEOUT).orElseThrow());
      }
      assertThat(before).noneMatch(Delivery::redelivered);
      proxy.cut(FaultProxy.Cut.RESET);
      List<Delivery> again = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        again.add(consumer.receive(TIMEOUT).orElseThrow());
      }

      assertThat(before.get(1).ack()).isEqualTo(Delivery.SettleResult.CHANNEL_LOST);
      assertThat(before.get(4).ack()).isEqualTo(Delivery.SettleResult.CHANNEL_LOST);
      assertThat(again).allMatch(Delivery::redelivered);
      assertThat(consumer.status().channelLost()).isEqualTo(5);

      assertThat(again.get(0).ack()).isEqualTo(Delivery.SettleResult.SETTLED);
      assertThat(consumer.status().reopened()).isEqualTo(1);
    }
    assertThat(fixture.broker.stored(Address.queue(queue))).containsExactly("1", "2", "3", "4");
  }

  @Test
  @Tag("slow")
  void consumerTimeout_isReported_andTheConsumerReconnects() throws Exception {
    node.ctl(
        "eval",
        "application:set_env(rabbit, consumer_timeout, 3000),"
            + " application:set_env(rabbit, channel_tick_interval, 1000).");
    try (ConsumerFixture slow = new ConsumerFixture(node)) {
      String queue = slow.queue("classic");
      slow.publish(queue, 0, 3);
      Set<Integer> done = ConcurrentHashMap.newKeySet();
      CountDownLatch first = new CountDownLatch(1);
      try (Consumer consumer =
          slow.messaging.consumer(settingsFor(queue).withOrdering(Ordering.TOTAL))) {
        consumer.handle(
            delivery -> {
              if (number(delivery) == 0 && !delivery.redelivered()) {
                first.await();
              }
              done.add(number(delivery));
              return Settlement.ack();
            });
        await()
            .atMost(TIMEOUT)
            .until(
                () ->
                    slow.reported(Event.Type.CONNECTION_LOST, "timed out")
                        && slow.reported(
                            Event.Type.CONNECTION_LOST, "oldest unacknowledged message"));
        first.countDown();

        await().atMost(TIMEOUT).until(() -> done.containsAll(numbers(0, 3)));
        await().atMost(TIMEOUT).until(() -> slow.consumers(queue) == 1);
        assertThat(consumer.status().channelLost()).isPositive();
      }
      assertThat(slow.ready(queue)).isZero();
    } finally {
      node.ctl(
          "eval",
          "application:set_env(rabbit, consumer_timeout, 1800000),"
              + " application:set_env(rabbit, channel_tick_interval, 60000).");
    }
  }

  /**
   * After a quorum queue of RabbitMQ 3 was full, it can continue to nack all messages of a channel:
   * see <a href="https://github.com/rabbitmq/rabbitmq-server/issues/12206">issue 12206</a>.
   */
  @Test
  @Tag("slow")
  void publisherAndDeadLetters_continue_afterAQuorumQueueWasFull() throws Exception {
    String queue = fixture.queue("classic");
    String full = fixture.queue("quorum", Map.of("x-overflow", "reject-publish"));
    fixture.publish(queue, 0, 1);
    node.ctl("set_policy", "full", "^" + full + "$", "{\"max-length\":0}");
    try (RabbitMessaging messaging = RabbitMessaging.create(node.uri())) {
      Publisher<byte[]> publisher = messaging.publisher(full).open();
      await().atMost(TIMEOUT).until(() -> publish(publisher) == Kind.NACKED);
      long before = fixture.ready(full);
      messaging
          .consumer(queue)
          .deadLetter(full)
          .maxAttempts(1)
          .start(
              delivery -> {
                throw new IllegalStateException("always fails");
              });
      await()
          .atMost(TIMEOUT)
          .until(
              () ->
                  messaging.health().findings().stream()
                      .anyMatch(finding -> finding.code().equals("failed-messages-stuck")));

      node.ctl("clear_policy", "full");

      await().atMost(TIMEOUT).until(() -> publish(publisher) == Kind.CONFIRMED);
      await().atMost(TIMEOUT).until(() -> fixture.ready(full) == before + 2);
    }
    assertThat(fixture.broker.stored(Address.queue(full))).contains("0");
  }

  private static Kind publish(Publisher<byte[]> publisher) {
    return publisher.publishAsync(Message.of(new byte[] {'p'})).join().kind();
  }

  @Test
  void failingMessage_isDeadLettered_withoutDelayingOthers() throws Exception {
    for (boolean retryQueues : new boolean[] {true, false}) {
      String queue = fixture.queue("classic");
      String dead = fixture.queue("classic");
      fixture.publish(queue, 0, 21);
      Map<Integer, Integer> times = new ConcurrentHashMap<>();
      try (Consumer consumer =
          fixture.messaging.consumer(
              settingsFor(queue)
                  .withConcurrency(1)
                  .withMaxAttempts(3)
                  .withRetryDelays(List.of(Duration.ofMillis(50)))
                  .withDeadLetter(Address.queue(dead))
                  .withNative(RabbitConsumerSettings.defaults().withRetryQueues(retryQueues)))) {
        consumer.handle(
            delivery -> {
              times.merge(number(delivery), 1, Integer::sum);
              return number(delivery) == 0 ? Settlement.retry() : Settlement.ack();
            });
        await().atMost(TIMEOUT).until(() -> fixture.ready(dead) == 1);
        await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 20);
      }
      assertThat(times).containsEntry(0, 3).hasSize(21);
      assertThat(fixture.ready(queue)).isZero();
    }
  }

  @Test
  void stopUnderLoad_neitherLosesNorRepeatsMessages() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 1_000);
    Map<Integer, Integer> started = new ConcurrentHashMap<>();
    try (Consumer consumer =
        fixture.messaging.consumer(
            settingsFor(queue).withConcurrency(4).withPrefetchPolicy(PrefetchPolicy.fixed(200)))) {
      consumer.handle(
          delivery -> {
            started.merge(number(delivery), 1, Integer::sum);
            new CountDownLatch(1).await(20, TimeUnit.MILLISECONDS);
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> started.size() > 40);
      assertThat(consumer.drain(TIMEOUT)).isZero();
    }

    List<Integer> rest =
        fixture.broker.stored(Address.queue(queue)).stream().map(Integer::valueOf).toList();
    assertThat(rest).isSorted().doesNotContainAnyElementsOf(started.keySet());
    assertThat(started.values()).allMatch(times -> times == 1);
    Set<Integer> all = ConcurrentHashMap.newKeySet();
    all.addAll(rest);
    all.addAll(started.keySet());
    assertThat(all).isEqualTo(numbers(0, 1_000));
  }

  @Test
  void lockedExclusiveQueue_doesNotAffectOtherConsumers() throws Exception {
    String exclusiveQueue = ConsumerFixture.newName("exclusive");
    List<String> shared = List.of(fixture.queue("classic"), fixture.queue("classic"));
    List<Consumer> consumers = new ArrayList<>();
    for (String each : shared) {
      consumers.add(fixture.messaging.consumer(settingsFor(each)));
    }
    consumers.add(
        fixture.messaging.consumer(
            settingsFor(exclusiveQueue)
                .withNative(
                    RabbitConsumerSettings.defaults()
                        .withQueue(RabbitQueue.exclusive(exclusiveQueue)))));
    Set<Integer> seen = ConcurrentHashMap.newKeySet();
    for (Consumer each : consumers) {
      each.handle(
          delivery -> {
            seen.add(number(delivery));
            return Settlement.ack();
          });
    }
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);

    // This connection locks the queue, like a lost connection that the broker still considers open.
    try (Connection lockingConnection = factory.newConnection()) {
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .until(
              () -> {
                Channel channel = lockingConnection.createChannel();
                return channel.queueDeclare(exclusiveQueue, false, true, true, null) != null;
              });
      proxy.accept();
      fixture.publish(shared.get(0), 0, 1);
      fixture.publish(shared.get(1), 1, 2);
      await().atMost(TIMEOUT).until(() -> seen.containsAll(numbers(0, 2)));
      await()
          .atMost(TIMEOUT)
          .until(() -> fixture.reported(Event.Type.REFUSED_BY_BROKER, "405 RESOURCE_LOCKED"));
    }

    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(consumers.get(2).status().state()).hasToString("RUNNING"));
    fixture
        .messaging
        .publisher(PublisherSettings.to(Address.queue(exclusiveQueue)))
        .publish(Message.of("2".getBytes(StandardCharsets.UTF_8)))
        .get(60, TimeUnit.SECONDS);
    await().atMost(TIMEOUT).until(() -> seen.contains(2));
  }

  @Test
  @Tag("slow")
  void slowHandler_doesNotCauseMissedHeartbeats() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 1);
    Map<Integer, Integer> times = new ConcurrentHashMap<>();

    try (Consumer consumer = fixture.messaging.consumer(settingsFor(queue).withConcurrency(1))) {
      consumer.handle(
          delivery -> {
            times.merge(number(delivery), 1, Integer::sum);
            // The handler takes longer than three heartbeat intervals of 2 s.
            new CountDownLatch(1).await(7, TimeUnit.SECONDS);
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 1);
      assertThat(consumer.status().reopened()).isZero();
    }

    assertThat(times).isEqualTo(Map.of(0, 1));
    assertThat(fixture.ready(queue)).isZero();
  }

  @Test
  void fixedPrefetch_isNotChangedWhenHandlersFail() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 300);
    AtomicInteger failed = new AtomicInteger();

    try (RabbitMessaging messaging =
        RabbitMessaging.create(node.uri().replace(":" + node.port(), ":" + proxy.port()))) {
      messaging
          .consumer(queue)
          .concurrency(3)
          .prefetch(3)
          .retryDelays(Duration.ofMinutes(1))
          .start(
              delivery -> {
                Thread.sleep(5);
                failed.incrementAndGet();
                throw new IllegalStateException("always fails");
              });
      await().atMost(TIMEOUT).until(() -> failed.get() == 300);
    }

    assertThat(tap.methods("basic.consume"))
        .filteredOn(each -> queue.equals(each.arguments().get("queue")))
        .hasSize(1);
  }
}
