package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.toCollection;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.internal.spi.Turn;
import io.floatvalve.pulsar.internal.permits.ArrivalInterceptor;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.ConsumerBuilder;
import org.apache.pulsar.client.api.SubscriptionType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Consumes from a real broker. The tests read from the network traffic how many permits the
 * consumers have granted.
 */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class SubscriptionConsumerTest {
  @Test
  void permits_areNotSentBeforeThePrefetchIsSet(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("first");
      fixture.send(topic, 0, 10);

      ReceiveLink link = fixture.openWithoutRetries(topic);

      assertThat(fixture.tap.frames(PulsarFrame.Flow.class)).isEmpty();
      assertThat(link.observe().waiting()).isZero();
      link.setPrefetch(4, 0);
      eventually().until(() -> link.waiting() == 4);
      assertThat(fixture.tap.frames(PulsarFrame.Flow.class))
          .extracting(PulsarFrame.Flow::permits)
          .containsExactly(4);
      assertThat(link.observe().unusedPrefetch()).isZero();
    }
  }

  @Test
  void higherPrefetch_goesToThePartitionThatHasMessages(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("uneven");
      node.rest().createPartitionedTopic(topic, 8);
      fixture.send(topic + "-partition-3", 0, 100);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(8, 0);
      eventually().until(link::waiting, waiting -> waiting == 1);

      link.setPrefetch(64, 0);

      eventually().until(link::waiting, waiting -> waiting == 64 - 7);
      assertThat(fixture.tap.permitsGranted()).isEqualTo(64);
      fixture.send(topic + "-partition-5", 100, 200);
      eventually().until(link::waiting, waiting -> waiting == 64 - 7 + (64 - 6) / 2);
    }
  }

  @Test
  void retriesThatABusyConsumerKeeps_doNotStopNewMessages(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("kept");
      fixture.send(topic, 0, 2);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(8, 0);
      var retry = new RepublishDetails(false, 1, Duration.ZERO, "failed", Instant.now());
      for (Received each : fixture.receive(link, 2)) {
        link.republish(each, retry, failure -> link.ack(each));
      }
      eventually().until(() -> link.heldRetries() == 2);
      link.requeueWaiting(2);
      link.requeueWaiting(1);

      fixture.send(topic, 2, 32);

      for (int i = 0; i < 30; i++) {
        Received next =
            eventually()
                .pollInterval(Duration.ofMillis(5))
                .until(() -> link.poll(Turn.ONLY_NEW), Objects::nonNull);
        assertThat(next.attempts()).isZero();
        link.ack(next);
      }
      assertThat(link.poll(Turn.RETRY).attempts()).isEqualTo(1);
    }
  }

  @Test
  void permits_areSentWhenHalfOfThePrefetchIsUsed(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("half");
      fixture.send(topic, 0, 40);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(15, 0);

      fixture.receive(link, 8).forEach(link::ack);

      eventually().until(() -> fixture.tap.messagesSent() >= 22);
      assertThat(fixture.tap.frames(PulsarFrame.Flow.class))
          .extracting(PulsarFrame.Flow::permits)
          .containsExactly(15, 7);
    }
  }

  @Test
  void prefetch_canBeRaisedAndLowered(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("resize");
      fixture.send(topic, 0, 500);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(4, 0);
      eventually().until(() -> link.waiting() == 4);

      link.setPrefetch(200, 0);
      eventually().until(() -> link.waiting() == 200);
      assertThat(fixture.tap.permitsGranted()).isEqualTo(200);

      link.setPrefetch(10, 0);
      assertThat(link.observe().prefetch()).isEqualTo(10);
      for (Received each : fixture.receive(link, 190)) {
        link.ack(each);
      }
      assertThat(fixture.tap.permitsGranted()).isEqualTo(200);
      assertThat(link.observe().unsent()).isZero();

      for (Received each : fixture.receive(link, 310)) {
        link.ack(each);
      }
      assertThat(fixture.tap.messagesSent()).isEqualTo(500);
      assertThat(fixture.tap.permitsGranted()).isLessThanOrEqualTo(510);
    }
  }

  @Test
  void lowerPrefetch_appliesWhenThePermitsAreUsedUp(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("late");
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(100, 0);
      eventually().until(() -> fixture.tap.permitsGranted() == 100);

      link.setPrefetch(5, 0);
      assertThat(link.observe().prefetch()).isEqualTo(100);
      assertThat(link.observe().unusedPrefetch()).isEqualTo(100);

      fixture.send(topic, 0, 100);
      eventually().until(() -> link.observe().prefetch() == 5);
      assertThat(fixture.receive(link, 100)).hasSize(100);
      eventually().until(() -> link.observe().unsent() >= 0);
      assertThat(fixture.tap.permitsGranted()).isLessThanOrEqualTo(105);
    }
  }

  @Test
  void reconnect_usesTheCurrentPrefetch(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("cut");
      fixture.send(topic, 0, 100);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(50, 0);
      eventually().until(() -> link.waiting() == 50);
      link.setPrefetch(10, 0);
      List<Received> received = fixture.receive(link, 45);
      // until all messages that the broker may send have arrived
      eventually()
          .atMost(TIMEOUT)
          .until(
              () ->
                  link.observe().unusedPrefetch() == 0
                      && fixture.tap.permitsGranted() == fixture.tap.messagesSent());
      fixture.tap.clear();

      fixture.proxy.cut(Cut.RESET);
      eventually().until(() -> fixture.listener.reconnected.get() == 1);

      assertThat(fixture.listener.disconnected).hasValue(1);
      eventually().until(() -> fixture.tap.permitsGranted() > 0);
      assertThat(fixture.tap.frames(PulsarFrame.Flow.class))
          .extracting(PulsarFrame.Flow::permits)
          .containsExactly(10);
      received.forEach(each -> assertThat(link.ack(each)).isTrue());
      Set<Integer> numbers =
          received.stream().map(BrokerFixture::number).collect(toCollection(TreeSet::new));
      while (numbers.size() < 100) {
        Received next = fixture.receive(link, 1).get(0);
        assertThat(next.redelivered()).isTrue();
        numbers.add(BrokerFixture.number(next));
        link.ack(next);
      }
      assertThat(numbers).containsExactlyElementsOf(IntStream.range(0, 100).boxed().toList());
    }
  }

  /**
   * A periodic check also finds new messages, and would hide a missing notification. So this test
   * blocks the check.
   */
  @Test
  void listener_isNotifiedOfTheNextMessage_afterAnEmptyPoll(PulsarNode node) throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("wake");
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(4, 0);
      eventually().until(() -> fixture.tap.permitsGranted() == 4);
      fixture.broker.scheduler().execute(() -> BrokerFixture.block(end));
      for (int i = 0; i < 200; i++) {
        fixture.listener.available.drainPermits();
        if (link.poll() != null) {
          throw new AssertionError("nothing was sent");
        }
        fixture.send(topic, i, i + 1);
        assertThat(fixture.listener.available.tryAcquire(60, TimeUnit.SECONDS)).isTrue();
        Received next = Objects.requireNonNull(link.poll());
        assertThat(BrokerFixture.number(next)).isEqualTo(i);
        assertThat(next.arrivedNanos()).isLessThanOrEqualTo(System.nanoTime());
        link.ack(next);
      }
    } finally {
      end.countDown();
    }
  }

  @Test
  void listener_isNotifiedUntilAllMessagesAreReceived(PulsarNode node) throws Exception {
    CountDownLatch end = new CountDownLatch(1);
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("flood");
      node.rest().createPartitionedTopic(topic, 3);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(12, 0);
      eventually().until(() -> fixture.tap.permitsGranted() == 12);
      fixture.broker.scheduler().execute(() -> BrokerFixture.block(end));

      fixture.send(topic, 0, 3_000);

      fixture.receive(link, 3_000).forEach(link::ack);
    } finally {
      end.countDown();
    }
  }

  @Test
  void batch_canExceedThePrefetch(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("batch");
      fixture.sendBatches(topic, 0, 300, 100);
      ReceiveLink link = fixture.openWithoutRetries(topic);

      link.setPrefetch(1, 0);
      eventually().until(() -> link.waiting() == 100);

      assertThat(link.observe().prefetch()).isEqualTo(1);
      assertThat(link.observe().unusedPrefetch()).isEqualTo(-99);
      for (int i = 0; i < 300; i++) {
        Received next = fixture.receive(link, 1).get(0);
        assertThat(BrokerFixture.number(next)).isEqualTo(i);
        link.ack(next);
      }
      assertThat(link.observe().partlyAcked()).isZero();
    }
  }

  @Test
  void waitingMessages_canBeRedeliveredToAnotherConsumer(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("back");
      fixture.send(topic, 0, 100);
      ReceiveLink slow = fixture.open(topic);
      slow.setPrefetch(100, 0);
      eventually().until(() -> slow.waiting() == 100);
      Received first = fixture.receive(slow, 1).get(0);
      ReceiveLink other = fixture.open(topic);
      other.setPrefetch(200, 0);

      slow.setPrefetch(1, 0);
      int requeued = slow.requeueWaiting(3);

      assertThat(requeued).isEqualTo(96);
      assertThat(slow.waiting()).isEqualTo(3);
      eventually().until(() -> other.waiting() >= 95);
      Set<Integer> received = new TreeSet<>();
      received.add(BrokerFixture.number(first));
      slow.ack(first);
      while (received.size() < 100) {
        for (ReceiveLink link : List.of(slow, other)) {
          Received next = link.poll();
          if (next != null) {
            assertThat(received.add(BrokerFixture.number(next))).isTrue();
            link.ack(next);
          }
        }
      }
    }
  }

  @Test
  void partlyReceivedBatch_isNotRequeued_whenThePrefetchShrinks(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("part");
      fixture.sendBatches(topic, 0, 30, 10);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(30, 0);
      eventually().until(() -> link.waiting() == 30);
      fixture.receive(link, 4);

      link.setPrefetch(1, 0);
      int requeued = link.requeueWaiting(0);

      assertThat(requeued).isEqualTo(20);
      assertThat(fixture.receive(link, 6))
          .extracting(BrokerFixture::number)
          .containsExactly(4, 5, 6, 7, 8, 9);
    }
  }

  @Test
  void messagesOfAnArrivingBatch_areReceivedOnce(PulsarNode node) throws Exception {
    CountDownLatch requeued = new CountDownLatch(1);
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("arriving");
      fixture.sendBatches(topic, 0, 30, 10);
      // Pulsar's client adds the messages of a batch to its queue one by one. The interceptor stops
      // the client in the middle of the last batch.
      ArrivalInterceptor interceptor =
          new ArrivalInterceptor(
              message -> {
                if (new String(message.getData(), UTF_8).equals("25")) {
                  BrokerFixture.block(requeued);
                }
                return message;
              });
      ReceiveLink link =
          fixture.open(
              BrokerFixture.request(
                  topic,
                  Ordering.NONE,
                  BrokerFixture.subscription(c -> intercept(c, interceptor))));
      link.setPrefetch(30, 0);
      eventually().until(() -> link.waiting() == 25);

      link.setPrefetch(1, 0);
      int count = link.requeueWaiting(0);
      requeued.countDown();

      List<Integer> received = new ArrayList<>();
      for (Received each : fixture.receive(link, 30)) {
        received.add(BrokerFixture.number(each));
      }
      fixture.send(topic, 30, 31);
      received.add(BrokerFixture.number(fixture.receive(link, 1).get(0)));
      assertThat(received)
          .containsExactlyInAnyOrderElementsOf(IntStream.rangeClosed(0, 30).boxed().toList());
      assertThat(count).isEqualTo(20);
    } finally {
      requeued.countDown();
    }
  }

  @SuppressWarnings("unchecked") // all consumers of Floatvalve receive bytes
  private static void intercept(ConsumerBuilder<?> consumer, ArrivalInterceptor interceptor) {
    ((ConsumerBuilder<byte[]>) consumer).intercept(interceptor);
  }

  @Test
  void requeuedMessage_isRedelivered(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("taken");
      fixture.send(topic, 0, 3);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      List<Received> received = fixture.receive(link, 3);

      link.requeue(received.subList(1, 3));

      List<Received> again = fixture.receive(link, 2);
      assertThat(again).extracting(BrokerFixture::number).containsExactlyInAnyOrder(1, 2);
      assertThat(again).allMatch(Received::redelivered);
      assertThat(again).allMatch(each -> each.deliveryCount() == 2);
      assertThat(again.get(0).identity())
          .isIn(received.get(1).identity(), received.get(2).identity());
    }
  }

  @Test
  void partitions_shareThePrefetch(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("parts");
      node.rest().createPartitionedTopic(topic, 2);
      ReceiveLink link =
          fixture.open(
              BrokerFixture.request(
                  topic,
                  Ordering.NONE,
                  BrokerFixture.type(
                      SubscriptionType.Key_Shared,
                      c -> c.autoUpdatePartitionsInterval(1, TimeUnit.SECONDS))));
      link.setPrefetch(40, 0);
      eventually().until(() -> fixture.tap.permitsGranted() == 40);

      node.rest().updatePartitions(topic, 4);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(
                          fixture.tap.frames(PulsarFrame.Subscribe.class).stream()
                              .map(PulsarFrame.Subscribe::topic)
                              .distinct())
                      .hasSize(4));
      // The old partitions have granted 40 permits, and the new ones grant 20 to 24.
      eventually().untilAsserted(() -> assertThat(validPermits(fixture)).isBetween(60, 64));

      fixture.send(topic, 0, 400);
      Set<Integer> received = new TreeSet<>();
      for (Received each : fixture.receive(link, 400)) {
        received.add(BrokerFixture.number(each));
        link.ack(each);
      }
      assertThat(received).hasSize(400);
      eventually().until(() -> link.observe().prefetch() == 40);
    }
  }

  /**
   * Counts the permits that each consumer has granted since it last subscribed. The broker resets
   * the cursor of a new partition, which disconnects an early consumer and discards its permits.
   */
  private static int validPermits(BrokerFixture fixture) {
    Map<Long, Integer> byConsumer = new HashMap<>();
    for (PulsarFrame frame : fixture.tap.frames()) {
      if (frame instanceof PulsarFrame.Subscribe subscribe) {
        byConsumer.remove(subscribe.consumer());
      } else if (frame instanceof PulsarFrame.Flow flow) {
        byConsumer.merge(flow.consumer(), flow.permits(), Integer::sum);
      }
    }
    return byConsumer.values().stream().mapToInt(Integer::intValue).sum();
  }

  @Test
  void flush_sendsAcknowledgements(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("flush");
      fixture.send(topic, 0, 20);
      ReceiveLink link =
          fixture.open(
              BrokerFixture.request(
                  topic,
                  Ordering.NONE,
                  BrokerFixture.subscription(c -> c.acknowledgmentGroupTime(1, TimeUnit.MINUTES))));
      link.setPrefetch(20, 0);
      fixture.receive(link, 20).forEach(link::ack);
      assertThat(fixture.tap.frames(PulsarFrame.Ack.class)).isEmpty();

      assertThat(link.flush(TIMEOUT)).isZero();

      eventually()
          .until(
              () ->
                  fixture.tap.frames(PulsarFrame.Ack.class).stream()
                          .mapToInt(ack -> ack.entries().size())
                          .sum()
                      == 20);
    }
  }

  @Test
  void flush_waitsForAckReceipts(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("receipt");
      fixture.send(topic, 0, 20);
      ReceiveLink link =
          fixture.open(
              BrokerFixture.request(
                  topic,
                  Ordering.NONE,
                  BrokerFixture.subscription(c -> c.isAckReceiptEnabled(true))));
      link.setPrefetch(20, 0);
      List<Received> received = fixture.receive(link, 20);
      fixture.proxy.stall(FaultProxy.Direction.FROM_BROKER);
      received.forEach(link::ack);

      assertThat(link.flush(Duration.ofMillis(300))).isPositive();
      fixture.proxy.unstall();
      assertThat(link.flush(TIMEOUT)).isZero();
      assertThat(node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog")).isZero();
    }
  }

  @Test
  void orderedConsumer_keepsTheOrderOfThePartition(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("total");
      fixture.send(topic, 0, 300);
      ReceiveLink link =
          fixture.open(BrokerFixture.request(topic, Ordering.TOTAL, BrokerFixture.subscription()));
      assertThat(link.traits().requeues()).isFalse();
      assertThat(link.traits().copies()).isFalse();
      link.setPrefetch(20, 0);

      List<Integer> received = new ArrayList<>();
      for (Received each : fixture.receive(link, 300)) {
        received.add(BrokerFixture.number(each));
        link.ack(each);
      }

      assertThat(received).containsExactlyElementsOf(IntStream.range(0, 300).boxed().toList());
      assertThat(fixture.tap.frames(PulsarFrame.Subscribe.class).get(0).type())
          .isEqualTo("Failover");
    }
  }

  @Test
  void prefetchIsFixed_ifPulsarsClientCannotResizeItsQueue(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node, false)) {
      String topic = topic("plain");
      fixture.send(topic, 0, 300);
      ReceiveLink link = fixture.open(topic);
      assertThat(link.traits().resizable()).isFalse();
      assertThat(link.traits().note()).isNotEmpty();
      assertThat(fixture.tap.frames(PulsarFrame.Flow.class)).isEmpty();

      link.setPrefetch(4, 0);
      List<Integer> received = new ArrayList<>();
      for (int i = 0; i < 300; i++) {
        Received next = fixture.receive(link, 1).get(0);
        received.add(BrokerFixture.number(next));
        link.ack(next);
      }

      assertThat(received).containsExactlyElementsOf(IntStream.range(0, 300).boxed().toList());
      assertThat(fixture.tap.permitsGranted()).isLessThanOrEqualTo(316);
      assertThat(link.flush(TIMEOUT)).isZero();
    }
  }

  @Test
  void stoppedConsumer_grantsNoMorePermits(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("stop");
      fixture.send(topic, 0, 100);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      link.setPrefetch(10, 0);
      eventually().until(() -> link.waiting() == 10);

      link.stop(Duration.ofSeconds(10));
      fixture.receive(link, 10).forEach(link::ack);

      assertThat(fixture.tap.permitsGranted()).isEqualTo(10);
      assertThat(link.flush(TIMEOUT)).isZero();
      link.close(TIMEOUT);
      eventually()
          .until(
              () -> node.rest().topicStats(topic).number("subscriptions", "s", "msgBacklog") == 90);
    }
  }

  @Test
  void unloadedTopic_isStillConsumed(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("deleted");
      fixture.send(topic, 0, 1);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      fixture.receive(link, 1).forEach(link::ack);

      node.rest().unloadTopic(topic);
      fixture.send(topic, 1, 2);
      fixture.receive(link, 1).forEach(link::ack);

      eventually().until(() -> fixture.listener.reconnected.get() > 0);
      assertThat(fixture.listener.lost).isNotDone();
    }
  }
}
