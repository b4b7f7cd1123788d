package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.DisruptsBroker;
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
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Problems that other applications had with RabbitMQ consumers. */
@NeedsRabbit(ownProcess = true)
@Timeout(180)
@SuppressWarnings("try") // consumers work in the background until they are closed
class ConsumerIncidentsTest {
  private final RabbitNode node = RabbitNode.shared();
  private FaultProxy proxy;
  private AmqpTap tap;
  private ConsumerFixture fixture;

  @BeforeEach
  void connectThroughProxy() throws Exception {
    proxy = node.openProxy();
    tap = AmqpTap.on(proxy);
    fixture = new ConsumerFixture(node, through(node, proxy));
  }

  @AfterEach
  void closeConnections() {
    fixture.close();
    proxy.close();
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

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .concurrency(4)
            .declareRetryQueues(false)
            .start(delivery -> {})) {
      // Publishes until the prefetch has changed.
      eventually()
          .until(
              () -> {
                int from = published.getAndAdd(1_000);
                fixture.publish(queue, from, from + 1_000);
                return tap.methods("basic.consume").size() > 1;
              });
      eventually()
          .until(
              () ->
                  count(fixture.messaging, "consumer.messages", "acknowledged") == published.get());
    }

    List<Integer> prefetches =
        tap.methods("basic.qos").stream()
            .map(each -> Integer.parseInt(each.arguments().get("prefetch-count")))
            .toList();
    assertThat(prefetches).hasSizeGreaterThan(1).startsWith(4 + 4 + 1);
    assertThat(prefetches.get(1)).isGreaterThan(prefetches.get(0));
    assertThat(tap.methods("basic.consume")).hasSize(prefetches.size());
  }

  @Test
  void prefetch_isNeverZero_andLimitsUnacknowledgedMessages() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 3_000);

    try (PullConsumer<byte[]> consumer = fixture.messaging.consumer(queue).prefetch(10).pull()) {
      for (int i = 0; i < 10; i++) {
        assertThat(consumer.poll(TIMEOUT)).isNotNull();
      }
      assertThat(consumer.poll(Duration.ofMillis(200))).isNull();

      eventually()
          .untilAsserted(
              () -> {
                assertThat(consumer.poll(Duration.ofMillis(10))).isNull();
                assertThat(fixture.messaging.health().findings())
                    .anyMatch(
                        each ->
                            each.code().equals("unacknowledged-limit")
                                && each.problem().contains("10 are unacknowledged"));
              });
      eventually().untilAsserted(() -> assertThat(fixture.ready(queue)).isEqualTo(3_000 - 10));
      assertThat(count(fixture.messaging, "consumer.handlers.busy")).isEqualTo(10);
    }
    assertThat(tap.methods("basic.qos"))
        .filteredOn(each -> "false".equals(String.valueOf(each.arguments().get("global"))))
        .isNotEmpty()
        .allMatch(each -> !"0".equals(each.arguments().get("prefetch-count")));
  }

  @Test
  void slowConsumer_neitherBlocksPublishersNorLosesMessages() throws Exception {
    String queue = fixture.queue("classic");
    String other = fixture.queue("classic");
    fixture.publish(queue, 0, 6_000);
    Set<Integer> handled = ConcurrentHashMap.newKeySet();
    fixture
        .messaging
        .consumer(queue)
        .concurrency(2)
        .prefetch(3_000)
        .start(
            delivery -> {
              handled.add(number(delivery));
              new CountDownLatch(1).await(50, TimeUnit.MILLISECONDS);
            });
    eventually().until(() -> count(fixture.messaging, "consumer.waiting") > 1_500);

    try (Publisher<byte[]> publisher = fixture.messaging.publisher(other).timeout(TIMEOUT).open()) {
      for (int i = 0; i < 5; i++) {
        var outcome = publisher.publishAsync(Message.of(new byte[1])).get(60, TimeUnit.SECONDS);
        assertThat(outcome.kind()).isEqualTo(Kind.CONFIRMED);
      }
    }
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    eventually().until(() -> fixture.consumers(queue) == 0);

    Set<Integer> remaining = ConcurrentHashMap.newKeySet();
    fixture.broker.stored(queue).forEach(each -> remaining.add(Integer.valueOf(each)));
    remaining.addAll(handled);
    assertThat(remaining).isEqualTo(numbers(0, 6_000));
    proxy.accept();
  }

  @Test
  void ackAfterReconnect_isIgnored_andAffectsNoOtherMessage() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 5);

    try (PullConsumer<byte[]> consumer = fixture.messaging.consumer(queue).pull()) {
      List<Delivery<byte[]>> before = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        before.add(next(consumer));
      }
      assertThat(before).noneMatch(Delivery::redelivered);
      proxy.cut(FaultProxy.Cut.RESET);
      List<Delivery<byte[]>> again = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        again.add(next(consumer));
      }

      assertThat(before.get(1).ack()).isFalse();
      assertThat(before.get(4).ack()).isFalse();
      assertThat(again).allMatch(Delivery::redelivered);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(count(fixture.messaging, "consumer.messages", "connection_lost"))
                      .isEqualTo(5));

      assertThat(again.get(0).ack()).isTrue();
      eventually()
          .untilAsserted(
              () -> assertThat(count(fixture.messaging, "consumer.reconnects")).isEqualTo(1));
    }
    eventually().until(() -> fixture.ready(queue) >= 4);
    assertThat(fixture.broker.stored(queue)).containsExactly("1", "2", "3", "4");
  }

  @Test
  @DisruptsBroker
  void consumerTimeout_isReported_andTheConsumerReconnects(RabbitNode node) throws Exception {
    node.setConsumerTimeout(3_000, 1_000);
    try (ConsumerFixture slow = new ConsumerFixture(node)) {
      String queue = slow.queue(node.timesOutInQueues() ? "quorum" : "classic");
      slow.publish(queue, 0, 3);
      Set<Integer> done = ConcurrentHashMap.newKeySet();
      CountDownLatch first = new CountDownLatch(1);
      var builder = slow.messaging.consumer(queue).assumeSingleConsumer().ordered();
      try (MessageConsumer consumer =
          builder.start(
              delivery -> {
                if (number(delivery) == 0 && !delivery.redelivered()) {
                  first.await();
                }
                done.add(number(delivery));
              })) {
        eventually()
            .until(
                () ->
                    slow.reported(Event.Type.CONNECTION_LOST, "timed out")
                        && slow.reported(
                            Event.Type.CONNECTION_LOST, "oldest unacknowledged message"));
        first.countDown();

        eventually().until(() -> done.containsAll(numbers(0, 3)));
        eventually().until(() -> slow.consumers(queue) == 1);
        eventually()
            .untilAsserted(
                () ->
                    assertThat(count(slow.messaging, "consumer.messages", "connection_lost"))
                        .isPositive());
      }
      assertThat(slow.ready(queue)).isZero();
    } finally {
      node.setConsumerTimeout(1_800_000, 60_000);
    }
  }

  /**
   * After a quorum queue of RabbitMQ 3 was full, it can continue to nack all messages of a channel:
   * see <a href="https://github.com/rabbitmq/rabbitmq-server/issues/12206">issue 12206</a>.
   */
  @Test
  void publisherAndDeadLetters_continue_afterAQuorumQueueWasFull() throws Exception {
    String queue = fixture.queue("classic");
    String full = fixture.queue("quorum", Map.of("x-overflow", "reject-publish"));
    fixture.publish(queue, 0, 1);
    node.ctl("set_policy", "full", "^" + full + "$", "{\"max-length\":0}");
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      Publisher<byte[]> publisher = messaging.publisher(full).open();
      eventually().until(() -> publish(publisher) == Kind.NACKED);
      long before = fixture.ready(full);
      messaging
          .consumer(queue)
          .deadLetter(full)
          .maxAttempts(1)
          .start(
              delivery -> {
                throw new IllegalStateException("always fails");
              });
      eventually()
          .until(
              () ->
                  messaging.health().findings().stream()
                      .anyMatch(finding -> finding.code().equals("failed-messages-stuck")));

      node.ctl("clear_policy", "full");

      eventually().until(() -> publish(publisher) == Kind.CONFIRMED);
      eventually().until(() -> fixture.ready(full) == before + 2);
    }
    assertThat(fixture.broker.stored(full)).contains("0");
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
      try (MessageConsumer consumer =
          fixture
              .messaging
              .consumer(queue)
              .concurrency(1)
              .maxAttempts(3)
              .retryDelays(Duration.ofMillis(50))
              .deadLetter(dead)
              .declareRetryQueues(retryQueues)
              .start(
                  delivery -> {
                    times.merge(number(delivery), 1, Integer::sum);
                    if (number(delivery) == 0) {
                      delivery.retry();
                    }
                  })) {
        eventually().until(() -> fixture.ready(dead) == 1);
        eventually()
            .until(() -> count(fixture.messaging, "consumer.messages", "acknowledged") == 20);
      }
      assertThat(times).containsEntry(0, 3).hasSize(21);
      assertThat(fixture.ready(queue)).isZero();
    }
  }

  @Test
  void lockedExclusiveQueue_doesNotAffectOtherConsumers() throws Exception {
    String exclusiveQueue = ConsumerFixture.newName("exclusive");
    List<String> shared = List.of(fixture.queue("classic"), fixture.queue("classic"));
    fixture.messaging.declare(RabbitQueue.exclusive(exclusiveQueue));
    Set<Integer> seen = ConcurrentHashMap.newKeySet();
    for (String each : List.of(shared.get(0), shared.get(1), exclusiveQueue)) {
      fixture.messaging.consumer(each).start(delivery -> seen.add(number(delivery)));
    }
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);

    // This connection locks the queue, like a lost connection that the broker still considers open.
    try (Connection lockingConnection = factory.newConnection()) {
      eventually()
          .ignoreExceptions()
          .until(
              () -> {
                Channel channel = lockingConnection.createChannel();
                return channel.queueDeclare(exclusiveQueue, false, true, true, null) != null;
              });
      proxy.accept();
      fixture.publish(shared.get(0), 0, 1);
      fixture.publish(shared.get(1), 1, 2);
      eventually().until(() -> seen.containsAll(numbers(0, 2)));
      eventually()
          .until(() -> fixture.reported(Event.Type.REFUSED_BY_BROKER, "405 RESOURCE_LOCKED"));
    }

    eventually().until(() -> count(fixture.messaging, "consumer.disconnected") == 0);
    fixture
        .messaging
        .publisher(exclusiveQueue)
        .open()
        .publish(Message.of("2".getBytes(StandardCharsets.UTF_8)));
    eventually().until(() -> seen.contains(2));
  }

  @Test
  void slowHandler_doesNotCauseMissedHeartbeats() throws Exception {
    fixture.close();
    fixture =
        new ConsumerFixture(
            node,
            through(node, proxy).connectionFactory(factory -> factory.setRequestedHeartbeat(2)));
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 1);
    Map<Integer, Integer> times = new ConcurrentHashMap<>();

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .concurrency(1)
            .start(
                delivery -> {
                  times.merge(number(delivery), 1, Integer::sum);
                  // The handler takes longer than three heartbeat intervals of 2 s.
                  new CountDownLatch(1).await(7, TimeUnit.SECONDS);
                })) {
      eventually().until(() -> count(fixture.messaging, "consumer.messages", "acknowledged") == 1);
      assertThat(count(fixture.messaging, "consumer.reconnects")).isZero();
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
        watch(RabbitMessaging.create(node.uri().replace(":" + node.port(), ":" + proxy.port())))) {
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
      eventually().until(() -> failed.get() == 300);
    }

    assertThat(tap.methods("basic.consume"))
        .filteredOn(each -> queue.equals(each.arguments().get("queue")))
        .hasSize(1);
  }
}
