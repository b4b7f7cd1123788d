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

import com.rabbitmq.client.AMQP;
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
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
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

  private String queue(boolean singleActive, int messages) throws Exception {
    String queue = fixture.queue("quorum", Map.of("x-single-active-consumer", singleActive));
    fixture.publish(queue, 0, messages);
    return queue;
  }

  private static ConsumerBuilder<byte[]> byKey(ConsumerBuilder<byte[]> builder) {
    return builder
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
  @CsvSource({"false,3", "true,3", "true,-1"})
  void failingKey_letsAllOthersPass_andStaysInOrderAtTheBroker(boolean singleActive, int limit)
      throws Exception {
    String queue =
        fixture.queue(
            "quorum", Map.of("x-single-active-consumer", singleActive, "x-delivery-limit", limit));
    fixture.publish(queue, 0, 4_000);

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
  @ValueSource(booleans = {false, true})
  void closeRightAfterTheStart_leavesWhatAHigherPrefetchHasRequeuedInOrder(boolean singleActive)
      throws Exception {
    String queue = queue(singleActive, 1_000);
    read(fixture, queue, 250);

    fixture.messaging.consumer(queue).ordered().pull().close();

    awaitReady(queue, 1_000);
    assertThat(readAll(fixture, queue)).isSorted();
  }

  @ParameterizedTest
  @CsvSource({"false,250", "false,600", "true,250", "true,600"})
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
  @ValueSource(booleans = {false, true})
  void longJobs_holdAtMostEightMessages_alsoAfterRestarts(boolean singleActive) throws Exception {
    String queue = queue(singleActive, 60);
    for (int start = 1; start <= 3; start++) {
      Queue<Long> held = new ConcurrentLinkedQueue<>();
      MessageConsumer consumer =
          fixture
              .messaging
              .consumer(queue)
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
  @ValueSource(booleans = {false, true})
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
    String queue = queue(true, 1_000);
    start(queue);
    awaitHandled(900);
    try (var standby = new PlainQuorumConsumer(fixture.node, queue).subscribe("standby", 10, 1)) {
      fixture.publish(queue, 1_000, 2_000);
      awaitHandled(1_800);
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
  void equalMessagesWithNestedHeaders_areHandledOnce_whileThePrefetchGrows() throws Exception {
    String queue = queue(true, 0);
    var properties =
        new AMQP.BasicProperties.Builder()
            .headers(Map.of("trace", List.of(Map.of("id", new byte[] {1}))))
            .build();
    for (int i = 0; i < 10; i++) {
      fixture.publish(queue, properties, new byte[] {'0'});
    }
    fixture.publish(queue, 1, 2);
    MessageConsumer consumer = start(queue);
    awaitHandled(1);

    failing = false;
    fixture.publish(queue, KEYS, KEYS + 1);
    eventually().until(() -> handled.contains(KEYS));
    consumer.close();

    assertThat(handled).hasSize(12);
    eventually().until(() -> fixture.consumers(queue) == 0);
    assertThat(fixture.ready(queue)).isZero();
  }

  @Test
  void messagesThatExpireWhileTheyWait_areStillHandled() throws Exception {
    String queue = queue(true, 0);
    try (FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(ConsumerFixture.through(fixture.node, proxy).build())) {
      AmqpTap tap = AmqpTap.on(proxy);
      byKey(instance.consumer(queue)).start(this::handle);
      eventually().until(() -> fixture.consumers(queue) > 0);
      fixture.publish(
          queue, new AMQP.BasicProperties.Builder().expiration("0").build(), new byte[] {'0'});
      eventually().until(() -> !tap.methods("basic.deliver").isEmpty());
      fixture.publish(queue, 1, 4_000);
      awaitHandled(3_600);

      failing = false;
      assertHandledOnceAndInOrder(4_000);
    }
  }

  @Test
  void close_doesNotWaitUntilItsTimeout_forMovedMessagesThatHaveExpired() throws Exception {
    String queue = queue(true, 0);
    try (FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(ConsumerFixture.through(fixture.node, proxy).build())) {
      AmqpTap tap = AmqpTap.on(proxy);
      byKey(instance.consumer(queue)).start(this::handle);
      var expiring = new AMQP.BasicProperties.Builder().expiration("0").build();
      eventually().until(() -> fixture.consumers(queue) > 0);
      for (int i = 0; i < 6; i++) {
        fixture.publish(queue, expiring, new byte[] {'0'});
      }
      eventually().until(() -> !tap.methods("basic.cancel").isEmpty());

      Thread closing = new Thread(() -> instance.close(Duration.ofHours(1)));
      closing.setDaemon(true);
      closing.start();

      eventually().until(() -> !closing.isAlive());
    }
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
