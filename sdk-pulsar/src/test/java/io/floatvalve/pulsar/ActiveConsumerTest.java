package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Readings.count;
import static io.floatvalve.testkit.Readings.findings;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarLimits;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.SubscriptionInitialPosition;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The broker gives the partition of an ordered consumer to another consumer. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class ActiveConsumerTest {
  private static final Duration QUIET = Duration.ofMillis(500);
  private static final int MORE_THAN_SOCKET_BUFFERS = 5_000_000;

  private final String topic = topic("active");
  private final String partition = topic + "-partition-0";
  private final Queue<Integer> started = new ConcurrentLinkedQueue<>();
  private final CountDownLatch active = new CountDownLatch(1);
  private final CountDownLatch inactive = new CountDownLatch(1);

  private record Events(CountDownLatch active, CountDownLatch inactive)
      implements ConsumerEventListener {
    @Override
    public void becameActive(Consumer<?> consumer, int partition) {
      active.countDown();
    }

    @Override
    public void becameInactive(Consumer<?> consumer, int partition) {
      inactive.countDown();
    }
  }

  @BeforeEach
  void publishOneBatch(PulsarNode node) throws Exception {
    node.rest().createPartitionedTopic(topic, 2);
    send(node, partition, 0, 20, 20);
  }

  @Test
  void inactivePartition_startsNothing_untilItIsActiveAgain(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      startWithBlockedHandler(messaging);
      Consumer<byte[]> other = takeOver(node);
      send(node, topic + "-partition-1", 100, 103);

      await().atMost(TIMEOUT).until(() -> started.contains(102));
      assertThat(started).containsExactly(0, 100, 101, 102);
      await().atMost(TIMEOUT).until(() -> findings(messaging).contains("order-not-kept"));

      started.clear();
      giveBack(node, other);
      assertThat(List.copyOf(started))
          .isSorted()
          .doesNotHaveDuplicates()
          .containsAll(numbers(1, 40));
      await().atMost(TIMEOUT).until(() -> !findings(messaging).contains("order-not-kept"));
    }
  }

  @Test
  void inactiveConsumer_startsNoRetry(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      consumer(messaging)
          .ordered()
          .prefetch(1)
          .start(
              delivery -> {
                started.add(numberOf(delivery));
                if (started.size() == 1) {
                  inactive.await();
                  delivery.retryAfter(Duration.ofMillis(10));
                }
              });
      await().atMost(TIMEOUT).until(() -> !started.isEmpty());
      Consumer<byte[]> other = takeOver(node);

      assertOnlyTheFirstHasStarted();
      giveBack(node, other);
      assertThat(started.stream().skip(1)).containsExactlyElementsOf(numbers(0, 40));
    }
  }

  @Test
  void inactiveConsumer_doesNotStartItsOpenBatch(PulsarNode node) throws Exception {
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      consumer(messaging)
          .subscriptionType(SubscriptionType.Failover)
          .concurrency(1)
          .startBatch(
              21,
              Duration.ofMinutes(1),
              batch -> batch.forEach(each -> started.add(numberOf(each))));
      await().atMost(TIMEOUT).until(() -> count(messaging, "consumer.waiting") == 20);
      Consumer<byte[]> other = takeOver(node);
      send(node, topic + "-partition-1", 100, 121);

      await().atMost(TIMEOUT).until(() -> started.contains(100));
      assertThat(started).doesNotContainAnyElementsOf(numbers(0, 20));
      other.close();
    }
  }

  @Test
  void disconnectedConsumer_startsNoPrefetchedMessage(PulsarNode node) throws Exception {
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      startWithBlockedHandler(messaging);
      proxy.refuse();
      proxy.cut(FaultProxy.Cut.RESET);
      await().atMost(TIMEOUT).until(() -> findings(messaging).contains("not-connected"));
      inactive.countDown();

      assertOnlyTheFirstHasStarted();
    }
  }

  /**
   * The broker reads on when its write to the predecessor ends. If that is before it has gone back
   * to the oldest unacknowledged message, it sends the newer ones first, and then waits for more.
   */
  @ParameterizedTest
  @ValueSource(ints = {0, 5})
  void standby_takesOverInOrder_ifTheBrokerStillWritesToItsPredecessor(int newer, PulsarNode node)
      throws Exception {
    try (FaultProxy proxy = node.openProxy();
        PulsarClient slowClient =
            PulsarClient.builder()
                .serviceUrl("pulsar://" + proxy.host() + ":" + proxy.port())
                .listenerName(PulsarNode.PROXY_LISTENER)
                .build();
        PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Consumer<byte[]> predecessor = subscribe(slowClient, partition, "a");
      assertThat(predecessor.receive(60, TimeUnit.SECONDS)).isNotNull();
      consumer(messaging).ordered().start(delivery -> started.add(numberOf(delivery)));
      assertThat(inactive.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
      String beforeLargeMessage = readPosition(node, partition);

      proxy.stall(FaultProxy.Direction.FROM_BROKER);
      try (Producer<byte[]> producer =
          BrokerFixture.pulsarClient(node).newProducer().topic(partition).create()) {
        producer.send(("0".repeat(MORE_THAN_SOCKET_BUFFERS) + 20).getBytes(UTF_8));
      }
      await()
          .atMost(TIMEOUT)
          .until(() -> !readPosition(node, partition).equals(beforeLargeMessage));
      send(node, partition, 21, 21 + newer);
      CompletableFuture<Void> closed = predecessor.closeAsync();
      await().atMost(TIMEOUT).until(() -> consumers(node, partition) == 1);
      proxy.unstall();
      closed.join();

      awaitEmptyBacklog(node);
      assertThat(started).containsExactlyElementsOf(numbers(0, 21 + newer));
    }
  }

  /** Under a quota, the broker reads on once a second, also during a takeover. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void consumerThatJoinsOrReconnects_takesOverInOrder_underAQuota(
      boolean reconnects, PulsarNode node) throws Exception {
    String busy = topic("busy");
    node.rest().createPartitionedTopic(busy, 1);
    node.rest().topicLimits(busy).setSubscriptionDispatchRate(PulsarLimits.Rate.ofMessages(20));
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Runnable start =
          () -> consumer(messaging, busy).ordered().start(each -> started.add(numberOf(each)));
      if (reconnects) {
        start.run();
        assertThat(active.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        proxy.refuse();
        proxy.cut(FaultProxy.Cut.RESET);
      }
      try (Consumer<byte[]> predecessor =
          subscribe(BrokerFixture.pulsarClient(node), busy + "-partition-0", "c")) {
        send(node, busy, 0, 140);
        assertThat(predecessor.receive(60, TimeUnit.SECONDS)).isNotNull();
        if (reconnects) {
          proxy.accept();
        } else {
          start.run();
        }

        await().atMost(TIMEOUT).until(() -> started.size() >= 40);
        assertThat(started.stream().limit(40)).containsExactlyElementsOf(numbers(0, 40));
      }
    }
  }

  private static String readPosition(PulsarNode node, String topic) {
    return node.rest().internalStats(topic).text("cursors", "s", "readPosition");
  }

  private static int consumers(PulsarNode node, String topic) {
    return node.rest().topicStats(topic).size("subscriptions", "s", "consumers");
  }

  private void assertOnlyTheFirstHasStarted() {
    await()
        .pollDelay(QUIET)
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(started).containsExactly(0));
  }

  private void startWithBlockedHandler(PulsarMessaging messaging) {
    consumer(messaging)
        .ordered()
        .start(
            delivery -> {
              started.add(numberOf(delivery));
              inactive.await();
            });
    await().atMost(TIMEOUT).until(() -> !started.isEmpty());
  }

  private PulsarConsumerBuilder<byte[]> consumer(PulsarMessaging messaging) {
    return consumer(messaging, topic);
  }

  private PulsarConsumerBuilder<byte[]> consumer(PulsarMessaging messaging, String source) {
    return BrokerFixture.from(messaging, source)
        .configureConsumer(
            c -> c.consumerName("b").consumerEventListener(new Events(active, inactive)));
  }

  /** The broker gives the first partition to the consumer with the first name. */
  private static Consumer<byte[]> subscribe(PulsarClient client, String partition, String name)
      throws Exception {
    return client
        .newConsumer()
        .topic(partition)
        .subscriptionName("s")
        .subscriptionType(SubscriptionType.Failover)
        .subscriptionInitialPosition(SubscriptionInitialPosition.Earliest)
        .consumerName(name)
        .subscribe();
  }

  private Consumer<byte[]> takeOver(PulsarNode node) throws Exception {
    Consumer<byte[]> other = subscribe(BrokerFixture.pulsarClient(node), partition, "a");
    assertThat(inactive.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    return other;
  }

  private void giveBack(PulsarNode node, Consumer<byte[]> other) throws Exception {
    send(node, partition, 20, 40);
    other.close();
    awaitEmptyBacklog(node);
  }

  private void awaitEmptyBacklog(PulsarNode node) {
    await()
        .atMost(TIMEOUT)
        .untilAsserted(
            () -> assertThat(backlog(node, partition)).as("backlog after %s", started).isZero());
  }

  private static List<Integer> numbers(int from, int to) {
    return IntStream.range(from, to).boxed().toList();
  }
}
