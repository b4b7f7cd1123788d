package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.net.ConnectException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** A consumer whose handlers are busy returns waiting messages to the broker. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class ReturnedMessagesTest {
  private static final int MESSAGES = 1_000;

  @Test
  void allAreHandled_ifTheBrokerCountsNoRedeliveries() throws Exception {
    try (PulsarNode node =
        PulsarNode.start(List.of("subscriptionRedeliveryTrackerEnabled=false"))) {
      assertThat(redeliveriesAfterBeingBusy(node, Duration.ZERO)).hasSize(MESSAGES);
    }
  }

  /** Consumers of Pulsar's client dead-letter a message by its redelivery count. */
  @Test
  void message_isReturnedOnceAtMost(PulsarNode node) throws Exception {
    assertThat(redeliveriesAfterBeingBusy(node, Duration.ofSeconds(5)).values())
        .hasSize(MESSAGES)
        .isSubsetOf(0, 1);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ' ',
      value = {
        "messageTTL 600",
        "backlogQuota {\"limitSize\":100000000,\"policy\":\"consumer_backlog_eviction\"}"
      })
  void nothingIsReturned_ifAKnownPolicyCouldDeleteIt(String policy, String value, PulsarNode node)
      throws Exception {
    String namespace = "public/" + topic("deleting");
    node.rest().createNamespace(namespace);
    node.rest().send("POST", "namespaces/" + namespace + "/" + policy, value);
    String deleting = "persistent://" + namespace + "/orders";
    String keeping = topic("keeping");
    CountDownLatch free = new CountDownLatch(1);
    try (PulsarMessaging tested = BrokerFixture.messagingWithAdmin(node);
        PulsarMessaging control = BrokerFixture.messagingWithAdmin(node)) {
      send(node, deleting, 0, MESSAGES);
      send(node, keeping, 0, MESSAGES);
      startAndBlockLater(tested, deleting, free);
      startAndBlockLater(control, keeping, free);

      eventually().until(() -> count(control, "consumer.messages", "requeued") > 0);
      eventually()
          .during(Duration.ofSeconds(2))
          .untilAsserted(() -> assertThat(count(tested, "consumer.messages", "requeued")).isZero());
      assertThat(count(tested, "consumer.waiting")).isGreaterThan(2);
      free.countDown();
    }
  }

  @Test
  void startInAnOutage_movesNothingToARetryTopicWithATtl(PulsarNode node) throws Exception {
    String namespace = "public/" + topic("expiring");
    node.rest().createNamespace(namespace);
    node.rest().send("POST", "namespaces/" + namespace + "/messageTTL", "600");
    String topic = "persistent://" + namespace + "/orders";
    send(node, topic, 0, 20);
    AtomicInteger calls = new AtomicInteger();
    try (FaultProxy admin = FaultProxy.to(node.host(), URI.create(node.adminUrl()).getPort());
        PulsarMessaging messaging = withAdminBehind(admin, node)) {
      admin.stall();
      BrokerFixture.from(messaging, topic)
          .concurrency(2)
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                calls.incrementAndGet();
                admin.unstall();
                throw new ConnectException();
              });
      eventually().until(() -> calls.get() >= 7);
    }
    assertThat(backlog(node, topic)).isEqualTo(20);
  }

  @Test
  void pausedInstance_passesOnWhatFailedBeforeItKnewThePolicies(PulsarNode node) throws Exception {
    String topic = topic("early-pause");
    send(node, topic, 0, 20);
    AtomicInteger calls = new AtomicInteger();
    try (FaultProxy admin = FaultProxy.to(node.host(), URI.create(node.adminUrl()).getPort());
        PulsarMessaging broken = withAdminBehind(admin, node);
        PulsarMessaging healthy = PulsarMessaging.create(node.serviceUrl())) {
      admin.stall();
      var consumer =
          BrokerFixture.from(broken, topic)
              .backOffOn(ConnectException.class)
              .start(
                  delivery -> {
                    calls.incrementAndGet();
                    throw new ConnectException();
                  });
      eventually().until(() -> calls.get() >= 2);
      consumer.pause(Duration.ofSeconds(30));
      admin.unstall();

      Set<ByteBuffer> handled = ConcurrentHashMap.newKeySet();
      BrokerFixture.from(healthy, topic)
          .start(delivery -> handled.add(ByteBuffer.wrap(delivery.value())));

      eventually().untilAsserted(() -> assertThat(handled).hasSize(20));
      eventually().untilAsserted(() -> assertThat(backlog(node, topic)).isZero());
    }
  }

  private static PulsarMessaging withAdminBehind(FaultProxy admin, PulsarNode node) {
    return BrokerFixture.patientBuilder()
        .serviceUrl(node.serviceUrl())
        .adminUrl("http://" + admin.host() + ":" + admin.port())
        .build();
  }

  /** Without batch index acknowledgement, a returned batch would repeat its refused start. */
  @Test
  void brokenInstance_leavesTheRestOfItsBatches_withoutDuplicates(PulsarNode node)
      throws Exception {
    String topic = topic("outage");
    send(node, topic, 0, MESSAGES, 100);
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging broken = BrokerFixture.messaging(node);
        PulsarMessaging healthy = BrokerFixture.messaging(node)) {
      BrokerFixture.from(broken, topic)
          .backOffOn(ConnectException.class)
          .start(
              delivery -> {
                throw new ConnectException();
              });
      eventually().until(() -> count(broken, "consumer.messages", "requeued") > 100);

      BrokerFixture.from(healthy, topic).start(delivery -> handled.add(numberOf(delivery)));

      eventually().until(() -> Set.copyOf(handled).size() == MESSAGES);
    }
    assertThat(handled).hasSize(MESSAGES);
    eventually()
        .untilAsserted(
            () -> assertThat(backlog(node, topic) + backlog(node, topic + "-s-RETRY")).isZero());
  }

  /** Without batch index acknowledgement, the other instance would repeat the handled start. */
  @Test
  void pausedInstance_keepsTheRestOfABatchThatItHasBegun(PulsarNode node) throws Exception {
    String topic = topic("begun");
    send(node, topic, 0, MESSAGES, 100);
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    CompletableFuture<MessageConsumer> first = new CompletableFuture<>();
    try (PulsarMessaging paused = BrokerFixture.messaging(node);
        PulsarMessaging other = BrokerFixture.messaging(node)) {
      first.complete(
          BrokerFixture.from(paused, topic)
              .concurrency(1)
              .start(
                  delivery -> {
                    handled.add(numberOf(delivery));
                    if (handled.size() == 10) {
                      boolean unused = first.get().pause(Duration.ZERO);
                    }
                  }));
      eventually().until(() -> count(paused, "consumer.messages", "acknowledged") == 10);

      BrokerFixture.from(other, topic).start(delivery -> handled.add(numberOf(delivery)));
      eventually().during(Duration.ofSeconds(3)).until(() -> handled.size() >= MESSAGES - 90);
      first.get().resume();

      eventually().until(() -> backlog(node, topic) == 0);
    }
    assertThat(handled).hasSize(MESSAGES).doesNotHaveDuplicates();
  }

  /**
   * Without batch index acknowledgement, the broker redelivers the acknowledged part of a batch.
   */
  @ParameterizedTest
  @EnumSource
  @Execution(ExecutionMode.CONCURRENT)
  void repeatedPausesOfOneInstance_repeatNoMessageOfABatch(Handling handling, PulsarNode node)
      throws Exception {
    String topic = topic("pauses");
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    AtomicInteger handledByPaused = new AtomicInteger();
    try (PulsarMessaging paused = BrokerFixture.messaging(node);
        PulsarMessaging other = BrokerFixture.messaging(node)) {
      Consumer<Delivery<byte[]>> work =
          delivery -> {
            LockSupport.parkNanos(Duration.ofMillis(2).toNanos());
            handled.add(numberOf(delivery));
          };
      MessageConsumer consumer =
          handling.start(
              BrokerFixture.from(paused, topic),
              work.andThen(delivery -> handledByPaused.incrementAndGet()));
      handling.start(BrokerFixture.from(other, topic), work);

      for (int sent = 800; sent <= 4_000; sent += 800) {
        int all = sent;
        handledByPaused.set(0);
        send(node, topic, all - 800, all, 100);
        eventually()
            .pollInterval(Duration.ofMillis(2))
            .until(() -> handledByPaused.get() >= 10 || handled.size() >= all);
        assertThat(consumer.pause(TIMEOUT)).isTrue();
        // After a second, a paused consumer returns what it could not return by subscribing again.
        eventually().during(Duration.ofMillis(1_300)).until(() -> handled.size() > all - 800);
        consumer.resume();
        eventually().until(() -> Set.copyOf(handled).size() == all);
      }
      eventually().until(() -> backlog(node, topic) == 0);
    }
    assertThat(handled.size() - 4_000).as("messages that were handled twice").isZero();
  }

  /** With batch index acknowledgement, the second consumer never sees the start of the batch. */
  @Test
  void pause_subscribesAgain_afterFinishingABatchThatAnotherConsumerBegan(PulsarNode node)
      throws Exception {
    String topic = topic("inherited");
    send(node, topic, 0, 10, 10);
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging first = BrokerFixture.messaging(node);
        PulsarMessaging second = BrokerFixture.messaging(proxy)) {
      try (PullConsumer<byte[]> began = BrokerFixture.from(first, topic).pull()) {
        assertThat(requireNonNull(began.poll(TIMEOUT)).ack()).isTrue();
      }
      MessageConsumer consumer = BrokerFixture.from(second, topic).start(each -> {});
      eventually().until(() -> backlog(node, topic) == 0);

      assertThat(consumer.pause(TIMEOUT)).isTrue();

      eventually()
          .untilAsserted(
              () ->
                  assertThat(tap.frames(PulsarFrame.Subscribe.class))
                      .filteredOn(each -> each.topic().endsWith(topic))
                      .hasSizeGreaterThan(1));
    }
  }

  /** A subscription that has had no consumer can repeat messages, or keep them back. */
  @Test
  void pause_neverLeavesASubscriptionWithoutAConsumer(PulsarNode node) throws Exception {
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      MessageConsumer consumer = BrokerFixture.from(messaging, topic("paused")).start(each -> {});

      pauseWithPermits(consumer, tap);

      Map<Long, String> topics = new HashMap<>();
      for (PulsarFrame frame : tap.frames()) {
        if (frame instanceof PulsarFrame.Subscribe opened) {
          topics.put(opened.consumer(), opened.topic());
        } else if (frame instanceof PulsarFrame.CloseConsumer closed) {
          String topic = topics.remove(closed.consumer());
          assertThat(topics).containsValue(topic);
        }
      }
    }
  }

  @Test
  void pause_worksAtTheBrokersLimitOfConsumers(PulsarNode node) throws Exception {
    String namespace = "public/" + topic("single");
    node.rest().createNamespace(namespace);
    node.rest().send("POST", "namespaces/" + namespace + "/maxConsumersPerSubscription", "1");
    String topic = "persistent://" + namespace + "/orders";
    Queue<Integer> handled = new ConcurrentLinkedQueue<>();
    PulsarTap tap = new PulsarTap();
    try (FaultProxy proxy = node.openProxy().tap(tap);
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      MessageConsumer consumer =
          BrokerFixture.from(messaging, topic).start(each -> handled.add(numberOf(each)));
      pauseWithPermits(consumer, tap);
      send(node, topic, 0, 10);

      consumer.resume();

      eventually().until(() -> handled.size() == 10);
      assertThat(count(messaging, "consumer.reconnects")).isZero();
    }
  }

  /** The connection breaks while the pause replaces Pulsar's consumer. */
  @Test
  void pauseThatLosesItsAcknowledgements_marksTheirMessagesAsRedelivered(PulsarNode node)
      throws Exception {
    String topic = topic("cut-in-pause");
    node.rest().createTopic(topic);
    Queue<Boolean> redelivered = new ConcurrentLinkedQueue<>();
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      var consumer =
          BrokerFixture.from(messaging, topic)
              .start(
                  delivery -> {
                    if (redelivered.isEmpty()) {
                      proxy.stall(FaultProxy.Direction.TO_BROKER);
                    }
                    redelivered.add(delivery.redelivered());
                  });
      BrokerFixture.send(node, topic, 0, 1);
      eventually().until(() -> redelivered.size() == 1);

      eventually().during(Duration.ofSeconds(1)).until(() -> consumer.pause(Duration.ZERO));
      proxy.cut(FaultProxy.Cut.RESET);
      proxy.unstall();
      consumer.resume();

      eventually().until(() -> redelivered.size() == 2);
      assertThat(redelivered).containsExactly(false, true);
    }
  }

  private static void pauseWithPermits(MessageConsumer consumer, PulsarTap tap) {
    eventually().until(() -> tap.permitsGranted() > 0);
    assertThat(consumer.pause(TIMEOUT)).isTrue();
    eventually().until(() -> !tap.frames(PulsarFrame.CloseConsumer.class).isEmpty());
  }

  private static void startAndBlockLater(
      PulsarMessaging messaging, String topic, CountDownLatch free) {
    BrokerFixture.from(messaging, topic)
        .start(
            delivery -> {
              if (numberOf(delivery) >= MESSAGES / 2) {
                free.await();
              }
            });
  }

  /** Returns the redelivery count of each handled message. */
  private static Map<Integer, Integer> redeliveriesAfterBeingBusy(PulsarNode node, Duration busy)
      throws Exception {
    String topic = topic("returned");
    send(node, topic, 0, MESSAGES);
    Map<Integer, Integer> handled = new ConcurrentHashMap<>();
    CountDownLatch free = new CountDownLatch(1);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      BrokerFixture.from(messaging, topic)
          .start(
              delivery -> {
                free.await();
                var message = delivery.unwrap(org.apache.pulsar.client.api.Message.class);
                handled.put(numberOf(delivery), message.getRedeliveryCount());
              });
      eventually()
          .alias("returned")
          .until(() -> count(messaging, "consumer.messages", "requeued") > 0);
      eventually().during(busy).until(() -> count(messaging, "consumer.waiting") < MESSAGES / 2);
      free.countDown();
      eventually().untilAsserted(() -> assertThat(backlog(node, topic)).isZero());
    }
    return handled;
  }

  private enum Handling {
    SINGLE,
    BATCH,
    PULL;

    MessageConsumer start(ConsumerBuilder<byte[]> builder, Consumer<Delivery<byte[]>> work) {
      return switch (this) {
        case SINGLE -> builder.concurrency(2).start(work::accept);
        case BATCH ->
            builder.concurrency(2).startBatch(30, Duration.ofMillis(50), all -> all.forEach(work));
        case PULL -> pollOnAnotherThread(builder.pull(), work);
      };
    }

    /** The thread ends when the consumer is closed. */
    private static MessageConsumer pollOnAnotherThread(
        PullConsumer<byte[]> consumer, Consumer<Delivery<byte[]>> work) {
      Callable<Void> polling =
          () -> {
            while (true) {
              Delivery<byte[]> next = consumer.poll(TIMEOUT);
              if (next != null) {
                work.accept(next);
                boolean unused = next.ack();
              }
            }
          };
      new Thread(new FutureTask<>(polling)).start();
      return consumer;
    }
  }
}
