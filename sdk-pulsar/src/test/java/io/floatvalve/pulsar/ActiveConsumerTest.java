package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static io.floatvalve.testkit.Readings.findings;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Consumer;
import org.apache.pulsar.client.api.ConsumerEventListener;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The broker gives the partition of an ordered consumer to another consumer. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class ActiveConsumerTest {
  private static final Duration QUIET = Duration.ofMillis(500);

  private final String topic = topic("active");
  private final String partition = topic + "-partition-0";
  private final Queue<Integer> started = new ConcurrentLinkedQueue<>();
  private final CountDownLatch inactive = new CountDownLatch(1);

  private record Events(CountDownLatch inactive) implements ConsumerEventListener {
    @Override
    public void becameActive(Consumer<?> consumer, int partition) {}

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

      eventually().until(() -> started.contains(102));
      assertThat(started).containsExactly(0, 100, 101, 102);
      eventually().until(() -> findings(messaging).contains("order-not-kept"));

      started.clear();
      giveBack(node, other);
      assertThat(List.copyOf(started))
          .isSorted()
          .doesNotHaveDuplicates()
          .containsAll(numbers(1, 40));
      eventually().until(() -> !findings(messaging).contains("order-not-kept"));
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
      eventually().until(() -> !started.isEmpty());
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
      eventually().until(() -> count(messaging, "consumer.waiting") == 20);
      Consumer<byte[]> other = takeOver(node);
      send(node, topic + "-partition-1", 100, 121);

      eventually().until(() -> started.contains(100));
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
      eventually().until(() -> findings(messaging).contains("not-connected"));
      inactive.countDown();

      assertOnlyTheFirstHasStarted();
    }
  }

  private void assertOnlyTheFirstHasStarted() {
    eventually().pollDelay(QUIET).untilAsserted(() -> assertThat(started).containsExactly(0));
  }

  private void startWithBlockedHandler(PulsarMessaging messaging) {
    consumer(messaging)
        .ordered()
        .start(
            delivery -> {
              started.add(numberOf(delivery));
              inactive.await();
            });
    eventually().until(() -> !started.isEmpty());
  }

  private PulsarConsumerBuilder<byte[]> consumer(PulsarMessaging messaging) {
    return BrokerFixture.from(messaging, topic)
        .configureConsumer(c -> c.consumerName("b").consumerEventListener(new Events(inactive)));
  }

  /** The broker gives the first partition to the consumer with the first name. */
  private Consumer<byte[]> takeOver(PulsarNode node) throws Exception {
    Consumer<byte[]> other =
        BrokerFixture.pulsarClient(node)
            .newConsumer()
            .topic(partition)
            .subscriptionName("s")
            .subscriptionType(SubscriptionType.Failover)
            .consumerName("a")
            .subscribe();
    assertThat(inactive.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    return other;
  }

  private void giveBack(PulsarNode node, Consumer<byte[]> other) throws Exception {
    send(node, partition, 20, 40);
    other.close();
    eventually()
        .untilAsserted(
            () -> assertThat(backlog(node, partition)).as("backlog after %s", started).isZero());
  }

  private static List<Integer> numbers(int from, int to) {
    return IntStream.range(from, to).boxed().toList();
  }
}
