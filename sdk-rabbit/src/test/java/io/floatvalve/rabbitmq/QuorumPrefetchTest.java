package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.text;
import static io.floatvalve.rabbitmq.PlainQuorumConsumer.read;
import static io.floatvalve.rabbitmq.PlainQuorumConsumer.readAll;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** An ordered consumer of a quorum queue adapts its prefetch, and keeps the order. */
@NeedsRabbit(ownProcess = true)
class QuorumPrefetchTest {
  private static final int KEYS = 10;

  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();
  private volatile boolean failing = true; // whether the first message fails
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.sharedProcess());

  @BeforeEach
  void requireVersion() {
    assumeTrue(fixture.node.isAtLeast("4.2"), "the prefetch is constant before RabbitMQ 4.2");
  }

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  /** From 4.3 on, the prefetch of a single active consumer is constant. */
  static List<Boolean> singleActiveOrNot() {
    return RabbitNode.sharedProcess().isAtLeast("4.3") ? List.of(false) : List.of(false, true);
  }

  static Stream<Arguments> backlogs() {
    return singleActiveOrNot().stream()
        .flatMap(each -> Stream.of(Arguments.of(each, 250), Arguments.of(each, 600)));
  }

  private String queue(boolean singleActive, int messages) throws Exception {
    String queue =
        fixture.queue(
            "quorum", Map.of("x-single-active-consumer", singleActive, "x-delivery-limit", -1));
    fixture.publish(queue, 0, messages);
    return queue;
  }

  private static ConsumerBuilder<byte[]> byKey(RabbitConsumerBuilder<byte[]> builder) {
    return builder
        .assumeSingleConsumer()
        .orderedBy(message -> "key " + Integer.parseInt(text(message.payload())) % KEYS)
        .retryDelays(Duration.ofMillis(200));
  }

  private MessageConsumer start(String queue) {
    return byKey(fixture.messaging.consumer(queue)).start(this::handle);
  }

  private void handle(Delivery<byte[]> delivery) {
    if (failing && number(delivery) == 0) {
      delivery.retry();
    } else {
      handled.add(number(delivery));
    }
  }

  private void awaitHandled(int count) {
    eventually().untilAsserted(() -> assertThat(handled.size()).isGreaterThanOrEqualTo(count));
  }

  private void awaitReady(String queue, int count) {
    eventually().untilAsserted(() -> assertThat(fixture.ready(queue)).isEqualTo(count));
  }

  private void assertHandledOnceAndInOrder(int count) {
    awaitHandled(count);
    assertThat(handled.stream().collect(groupingBy(each -> each % KEYS)))
        .isEqualTo(IntStream.range(0, count).boxed().collect(groupingBy(each -> each % KEYS)));
  }

  @ParameterizedTest
  @MethodSource("singleActiveOrNot")
  void failingKey_letsAllOthersPass_andStaysInOrderAtTheBroker(boolean singleActive)
      throws Exception {
    String queue = queue(singleActive, 4_000);

    for (int start = 0; start < 2; start++) {
      MessageConsumer consumer = start(queue);
      awaitHandled(3_600);
      awaitReady(queue, 0);
      consumer.close();
      awaitReady(queue, 400);
    }

    assertThat(readAll(fixture, queue))
        .isEqualTo(IntStream.range(0, 400).map(i -> i * KEYS).boxed().toList());
    failing = false;
    start(queue);
    assertHandledOnceAndInOrder(4_000);
  }

  @ParameterizedTest
  @MethodSource("singleActiveOrNot")
  void closeRightAfterTheStart_leavesWhatAHigherPrefetchHasRequeuedInOrder(boolean singleActive)
      throws Exception {
    String queue = queue(singleActive, 1_000);
    read(fixture, queue, 250);

    fixture.messaging.consumer(queue).assumeSingleConsumer().ordered().pull().close();

    awaitReady(queue, 1_000);
    assertThat(readAll(fixture, queue)).isSorted();
  }

  @ParameterizedTest
  @MethodSource("backlogs")
  void requeuedMessages_getTheirOrderBack_afterChannelsTookOnlySome(
      boolean singleActive, int messages) throws Exception {
    String queue = queue(singleActive, messages);
    for (int taken : List.of(250, 6, 64, 1)) {
      read(fixture, queue, taken);
    }
    failing = false;

    start(queue);

    assertHandledOnceAndInOrder(messages);
  }

  /** More would wait until the broker's consumer timeout if each job took a tenth of it. */
  @ParameterizedTest
  @MethodSource("singleActiveOrNot")
  void longJobs_holdAtMostEightMessages_alsoAfterRestarts(boolean singleActive) throws Exception {
    String queue = queue(singleActive, 60);
    for (int start = 1; start <= 3; start++) {
      Queue<Long> held = new ConcurrentLinkedQueue<>();
      MessageConsumer consumer =
          fixture
              .messaging
              .consumer(queue)
              .assumeSingleConsumer()
              .ordered()
              .start(
                  delivery -> {
                    Thread.sleep(600);
                    held.add(60 - fixture.ready(queue) - handled.size());
                    handled.add(number(delivery));
                  });
      eventually().until(() -> held.size() >= 3);
      consumer.close();
      awaitReady(queue, 60 - handled.size());
      assertThat(held).allMatch(each -> each <= 8);
    }
    assertThat(List.copyOf(handled)).isSorted().doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @MethodSource("singleActiveOrNot")
  void largeMessagesOfABlockedKey_stayNearTwiceTheMemoryLimit(boolean singleActive)
      throws Exception {
    String queue = queue(singleActive, 0);
    for (int i = 0; i < 20; i++) {
      fixture.publish(queue, null, new byte[2 << 20]);
    }
    for (int start = 0; start < 2; start++) {
      AtomicInteger calls = new AtomicInteger();
      MessageConsumer consumer =
          fixture
              .messaging
              .consumer(queue)
              .assumeSingleConsumer()
              .orderedBy(message -> "one key")
              .memoryLimit(10 << 20)
              .retryDelays(Duration.ofMillis(200))
              .start(
                  delivery -> {
                    calls.incrementAndGet();
                    delivery.retry();
                  });
      eventually().until(() -> calls.get() >= 4);
      assertThat(20 - fixture.ready(queue)).isBetween(6L, 10L + start);
      consumer.close();
      awaitReady(queue, 20);
    }
    fixture.delete(queue);
  }

  @Test
  void preferredStandby_takesOver_butOnlyAfterTheBlockedKey() throws Exception {
    String queue = queue(true, 500);
    start(queue);
    awaitHandled(450);
    try (var standby = new PlainQuorumConsumer(fixture.node, queue).subscribe("standby", 10, 1)) {
      fixture.publish(queue, 500, 2_000);
      // A higher priority stops the deliveries, unless a change of the prefetch has outranked it.
      awaitHandled(fixture.node.isAtLeast("4.3") ? 450 : 1_800);
      assertThat(standby.received).isEmpty();

      failing = false;
      AtomicInteger next = new AtomicInteger(2_000);
      eventually()
          .until(
              () -> {
                fixture.publish(queue, next.get(), next.incrementAndGet());
                return !standby.received.isEmpty();
              });
      assertHandledOnceAndInOrder(standby.await(1).get(0));
    }
  }

  @Test
  void singleActiveConsumer_requeuesNothing_andChangesItsPrefetchOnlyOn42() throws Exception {
    String queue = queue(true, 400);
    try (FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(ConsumerFixture.through(fixture.node, proxy).build())) {
      AmqpTap tap = AmqpTap.on(proxy);
      byKey(instance.consumer(queue)).start(this::handle);
      awaitHandled(360);

      assertThat(tap.methods("basic.nack")).isEmpty();
      assertThat(tap.methods("basic.cancel").isEmpty()).isEqualTo(fixture.node.isAtLeast("4.3"));
    }
  }

  private String queueWithLimit(boolean singleActive, int limit, int messages) throws Exception {
    String queue =
        fixture.queue(
            "quorum", Map.of("x-single-active-consumer", singleActive, "x-delivery-limit", limit));
    fixture.publish(queue, 0, messages);
    return queue;
  }

  /** Runs a consumer whose calls all fail, until it has tried a message three times. */
  private void runInOutage(String queue, ConsumerBuilder<byte[]> builder) {
    AtomicInteger attempts = new AtomicInteger();
    MessageConsumer consumer =
        builder
            .retryDelays(Duration.ofMillis(100))
            .start(
                delivery -> {
                  attempts.accumulateAndGet(delivery.attempt(), Math::max);
                  delivery.retry();
                });
    eventually().until(() -> attempts.get() >= 3);
    consumer.close();
    eventually().until(() -> fixture.consumers(queue) == 0);
  }

  private long countRedelivered(String queue, int messages) throws Exception {
    try (var reader = new PlainQuorumConsumer(fixture.node, queue)) {
      assertThat(reader.subscribe("reader", messages, 0).await(messages)).isSorted();
      return reader.received.stream().filter(each -> each.getEnvelope().isRedeliver()).count();
    }
  }

  @ParameterizedTest
  @CsvSource({"false,true,250", "true,true,250", "false,false,12"})
  void restartsInAnOutage_bringFewMessagesNearTheDeliveryLimit(
      boolean singleActive, boolean keyed, int most) throws Exception {
    String queue = queueWithLimit(singleActive, 20, 1_000);

    for (int start = 0; start < 5; start++) {
      var builder = fixture.messaging.consumer(queue);
      runInOutage(queue, keyed ? byKey(builder) : builder.assumeSingleConsumer().ordered());
    }

    assertThat(countRedelivered(queue, 1_000)).isLessThanOrEqualTo(most);
  }

  @ParameterizedTest
  @MethodSource("singleActiveOrNot")
  void thousandsOfRequeuedMessages_areCollected_withFewBeyondThem(boolean singleActive)
      throws Exception {
    String queue = queue(singleActive, 3_000);
    read(fixture, queue, 2_000);

    for (int start = 0; start < 2; start++) {
      runInOutage(queue, fixture.messaging.consumer(queue).assumeSingleConsumer().ordered());
    }

    assertThat(countRedelivered(queue, 3_000)).isBetween(2_001L, 2_130L);
  }

  @Test
  void blockedKeyUnderADeliveryLimit_namesTheRemedy() throws Exception {
    start(queueWithLimit(false, 20, 3_000));

    eventually()
        .untilAsserted(
            () ->
                assertThat(fixture.messaging.health().findings())
                    .anyMatch(each -> each.advice().contains("without a delivery limit")));
  }

  /** A quarter of the timeout is enough for 100 calls. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void backlogOfOneKey_isPrefetchedOnlyAsFarAsTheConsumerTimeoutAllows(boolean singleActive)
      throws Exception {
    String queue = ConsumerFixture.newName("timeout");
    fixture.messaging.declare(
        RabbitQueue.quorum(queue)
            .argument("x-delivery-limit", -1)
            .argument("x-consumer-timeout", 40_000)
            .argument("x-single-active-consumer", singleActive));
    fixture.publish(queue, 0, 600);

    MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .orderedBy(message -> "one key")
            .start(
                delivery -> {
                  Thread.sleep(100);
                  handled.add(number(delivery));
                });
    awaitHandled(10);
    consumer.close();

    assertThat(countRedelivered(queue, 600 - handled.size())).isLessThanOrEqualTo(100);
  }

  @Test
  void deadLetteredMessages_areNotSortedByTheCountOfTheirEarlierQueue() throws Exception {
    String queue = queue(false, 0);
    String earlier =
        fixture.queue(
            "quorum", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue));
    for (int i = 0; i < 4; i++) {
      fixture.publish(earlier, i, i + 1);
      awaitReady(earlier, 1);
      for (int requeues = 0; requeues < i; requeues++) {
        read(fixture, earlier, 1);
      }
      try (var rejecting = new PlainQuorumConsumer(fixture.node, earlier)) {
        rejecting.subscribe("rejecting", 1, 0).await(1);
        rejecting.channel.basicReject(1, false);
        awaitReady(queue, i + 1);
      }
    }

    fixture
        .messaging
        .consumer(queue)
        .assumeSingleConsumer()
        .ordered()
        .start(delivery -> handled.add(number(delivery)));

    awaitHandled(4);
    assertThat(handled).containsExactly(0, 1, 2, 3);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 600})
  void deadLettersOfAClassicQueue_areCollectedAndSorted_afterAnInterruptedStart(int rejected)
      throws Exception {
    String queue = queue(false, 0);
    String earlier =
        fixture.queue(
            "classic", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue));
    fixture.publish(earlier, 0, rejected);
    try (var rejecting = new PlainQuorumConsumer(fixture.node, earlier)) {
      rejecting.subscribe("rejecting", rejected, 0).await(rejected);
      rejecting.channel.basicNack(rejected, true, false);
      awaitReady(queue, rejected);
    }
    fixture.publish(queue, rejected, 601);
    read(fixture, queue, 300);
    read(fixture, queue, 6);
    failing = false;

    start(queue);

    assertHandledOnceAndInOrder(601);
  }

  /** RabbitMQ 4.2 does not show which queue has counted the deliveries. */
  @Test
  void deadLettersOfAQuorumQueue_surviveAnInterruptedStart_andAreSortedOn43() throws Exception {
    String queue = queue(false, 0);
    String earlier =
        fixture.queue(
            "quorum", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue));
    fixture.publish(earlier, 0, 60);
    read(fixture, earlier, 60);
    try (var rejecting = new PlainQuorumConsumer(fixture.node, earlier)) {
      rejecting.subscribe("rejecting", 60, 0).await(60);
      rejecting.channel.basicNack(60, true, false);
      awaitReady(queue, 60);
    }
    assertThat(read(fixture, queue, 40)).isSorted();
    read(fixture, queue, 6);
    failing = false;

    start(queue);

    awaitHandled(60);
    assertThat(handled).hasSize(60).doesNotHaveDuplicates();
    if (fixture.node.isAtLeast("4.3")) {
      assertHandledOnceAndInOrder(60);
    }
  }

  @Test
  void messagesFromADelayQueue_areSorted_althoughNoNewOneFollows() throws Exception {
    String queue = queue(false, 0);
    Map<String, Object> delay =
        Map.of(
            "x-message-ttl", 0, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", queue);
    fixture.publish(fixture.queue("classic", delay), 0, 60);
    awaitReady(queue, 60);
    read(fixture, queue, 60);
    read(fixture, queue, 6);
    failing = false;

    start(queue);

    assertHandledOnceAndInOrder(60);
  }

  @Test
  void requeuedMessagesFromADelayQueue_areAllCollected_andKeepTheirOrder() throws Exception {
    String queue = queue(false, 0);
    String delay =
        fixture.queue(
            "classic",
            Map.of(
                "x-message-ttl",
                0,
                "x-dead-letter-exchange",
                "",
                "x-dead-letter-routing-key",
                queue));
    fixture.publish(delay, 0, 400);
    awaitReady(queue, 400);
    List<Integer> before = read(fixture, queue, 400);

    try (var consumer = fixture.messaging.consumer(queue).assumeSingleConsumer().ordered().pull()) {
      assertThat(ConsumerFixture.next(consumer)).isNotNull();
    }

    awaitReady(queue, 400);
    assertThat(read(fixture, queue, 400)).isEqualTo(before);
  }

  @Test
  void deletedQueue_isNoticedAfterThePrefetchHasGrown() throws Exception {
    String queue = queue(true, 200);
    start(queue);
    awaitHandled(180);

    fixture.delete(queue);

    eventually().until(() -> fixture.reported(Event.Type.CONNECTION_LOST, queue));
  }

  @Test
  void blockedKeyWithAFixedPrefetch_namesThatSettingAsTheRemedy() throws Exception {
    byKey(fixture.messaging.consumer(queue(false, 600))).prefetch(20).start(this::handle);

    eventually()
        .untilAsserted(
            () ->
                assertThat(fixture.messaging.health().findings())
                    .anyMatch(each -> each.advice().contains("set a higher prefetch")));
  }

  /** On 4.2, the first messages belong to earlier tags, so the newest tag stays full. */
  @Test
  @DisruptsBroker
  void closeAfterARaise_losesNoAcknowledgement_whileTheLogOfTheQueueStalls(RabbitNode node)
      throws Exception {
    try (ConsumerFixture stalled = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy()) {
      AmqpTap tap = AmqpTap.on(proxy);
      String queue = stalled.queue("quorum", Map.of("x-single-active-consumer", true));
      stalled.publish(queue, 0, 600);
      if (!node.isAtLeast("4.3")) {
        read(stalled, queue, 250);
      }
      try (RabbitMessaging instance = watch(ConsumerFixture.through(node, proxy).build())) {
        var consumer =
            instance
                .consumer(queue)
                .assumeSingleConsumer()
                .orderedBy(message -> text(message.payload()))
                .pull();
        List<Delivery<byte[]>> first = new ArrayList<>();
        while (first.size() < 40) {
          first.add(ConsumerFixture.next(consumer));
        }
        node.eval("sys:suspend(ra_log_wal).");
        try {
          for (Delivery<byte[]> each : first) {
            each.ack();
            eventually().until(() -> tap.methods("basic.ack").size() > number(each));
          }
        } finally {
          node.eval("spawn(fun() -> timer:sleep(1500), sys:resume(ra_log_wal) end).");
        }
      }
      eventually().until(() -> stalled.ready(queue) >= 560 && stalled.consumers(queue) == 0);

      assertThat(readAll(stalled, queue)).hasSize(560).isSorted();
    }
  }

  @Test
  @DisruptsBroker
  void quorumQueueThatIsDeclaredAsClassic_keepsItsOrder(RabbitNode node) throws Exception {
    String relaxed = "application:set_env(rabbit, quorum_relaxed_checks_on_redeclaration, %s).";
    node.eval(relaxed.formatted(true));
    try (ConsumerFixture other = new ConsumerFixture(node)) {
      String queue = other.queue("quorum");
      other.publish(queue, 0, 300);
      read(other, queue, 250);
      read(other, queue, 20);
      failing = false;

      other.messaging.declare(RabbitQueue.classic(queue));
      byKey(other.messaging.consumer(queue)).start(this::handle);

      assertHandledOnceAndInOrder(300);
    } finally {
      node.eval(relaxed.formatted(false));
    }
  }
}
