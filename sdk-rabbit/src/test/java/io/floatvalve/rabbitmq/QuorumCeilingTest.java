package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.rabbitmq.PlainQuorumConsumer.read;
import static io.floatvalve.rabbitmq.PlainQuorumConsumer.readAll;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How many messages an ordered or single active consumer of a quorum queue takes ahead. */
@NeedsRabbit(ownProcess = true)
class QuorumCeilingTest {
  private static final int MESSAGES = 1_000;
  private static final Duration ROUND_TRIP = Duration.ofMillis(20);

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.sharedProcess());
  private final AtomicInteger attempts = new AtomicInteger();

  @BeforeEach
  void requireVersion() {
    assumeTrue(fixture.node.isAtLeast("4.2"), "the prefetch is constant before RabbitMQ 4.2");
  }

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  private String queue(boolean singleActive, int limit) throws Exception {
    return fixture.queue(
        "quorum", Map.of("x-single-active-consumer", singleActive, "x-delivery-limit", limit));
  }

  private void retry(Delivery<byte[]> delivery) {
    attempts.accumulateAndGet(delivery.attempt(), Math::max);
    delivery.retry();
  }

  /** Lets all calls fail for a while, and returns how many messages the consumer has taken. */
  private long takenInOutage(String queue, RabbitConsumerBuilder<byte[]> builder, String kind)
      throws Exception {
    attempts.set(0);
    builder.declareRetryQueues(false).retryDelays(Duration.ofMillis(200));
    try (MessageConsumer consumer =
        switch (kind) {
          case "pull" -> builder.pull();
          case "batch" ->
              builder.startBatch(5, Duration.ofMillis(10), all -> all.forEach(this::retry));
          default -> builder.start(this::retry);
        }) {
      eventually()
          .until(
              () ->
                  consumer instanceof PullConsumer<?> pulled
                      ? pulled.poll(Duration.ofMillis(50)) != null
                      : attempts.get() >= 5);
      // A busy queue reports 0 if it cannot count its messages in 250 ms.
      return MESSAGES - eventually().until(() -> fixture.ready(queue), ready -> ready > 0);
    }
  }

  /** They look requeued, and on 4.3 their next requeue deletes them. */
  @ParameterizedTest
  @CsvSource({"false,handler", "false,batch", "true,handler"})
  void backlogOfDeadLetters_losesAtMost250ByARestart(boolean singleActive, String kind)
      throws Exception {
    String queue = queue(singleActive, 1);
    String earlier =
        fixture.queue(
            "quorum",
            Map.of(
                "x-delivery-limit",
                1,
                "x-dead-letter-exchange",
                "",
                "x-dead-letter-routing-key",
                queue));
    fixture.publish(earlier, 0, MESSAGES);
    read(fixture, earlier, MESSAGES);
    try (var last = new PlainQuorumConsumer(fixture.node, earlier)) {
      last.subscribe("last", MESSAGES, 0).await(MESSAGES);
    }
    eventually().until(() -> fixture.ready(queue) == MESSAGES);

    assertThat(
            takenInOutage(
                queue,
                fixture
                    .messaging
                    .consumer(queue)
                    .assumeSingleConsumer()
                    .orderedBy(message -> "one key"),
                kind))
        .isLessThanOrEqualTo(250);
    eventually().until(() -> fixture.ready(queue) >= MESSAGES - 250);
  }

  @ParameterizedTest
  @MethodSource("io.floatvalve.rabbitmq.QuorumPrefetchTest#singleActiveOrNot")
  void successorOfAFullConsumer_takesExactlyItsMessages(boolean singleActive) throws Exception {
    String queue = queue(singleActive, 20);
    fixture.publish(queue, 0, MESSAGES);
    read(fixture, queue, 250);

    assertThat(
            takenInOutage(
                queue,
                fixture.messaging.consumer(queue).assumeSingleConsumer().ordered(),
                "handler"))
        .isEqualTo(250);

    eventually().until(() -> fixture.ready(queue) == MESSAGES);
    assertThat(readAll(fixture, queue)).isSorted();
  }

  /** If the connection were lost in that moment, a successor could not collect them all. */
  @ParameterizedTest
  @CsvSource({"0,200", "250,1", "250,200"})
  void singleActiveConsumer_holdsAtMost250_alsoDuringAChange(int requeued, int keys)
      throws Exception {
    String queue = queue(true, 20);
    fixture.publish(queue, 0, 3 * MESSAGES);
    if (requeued > 0) {
      read(fixture, queue, requeued);
    }
    AtomicInteger handled = new AtomicInteger();
    try (FaultProxy proxy = fixture.node.openProxy()) {
      AmqpTap tap = AmqpTap.on(proxy.delay(FaultProxy.Direction.TO_BROKER, ROUND_TRIP));
      try (RabbitMessaging instance = watch(through(fixture.node, proxy).build())) {
        instance
            .consumer(queue)
            .orderedBy(each -> Integer.parseInt(ConsumerFixture.text(each.payload())) % keys + "")
            .start(delivery -> handled.incrementAndGet());
        eventually().until(() -> handled.get() >= 3 * MESSAGES);
      }

      assertThat(mostUnacknowledged(tap)).isBetween(7, 250);
    }
  }

  private static int mostUnacknowledged(AmqpTap tap) {
    NavigableSet<Long> open = new TreeSet<>();
    int most = 0;
    for (AmqpTap.Event each : tap.events()) {
      if (each.is("basic.deliver")) {
        open.add(each.deliveryTag().orElseThrow());
        most = Math.max(most, open.size());
      } else if (each.is("basic.ack")) {
        long tag = each.deliveryTag().orElseThrow();
        open.subSet(each.multiple() ? 0 : tag, true, tag, true).clear();
      }
    }
    return most;
  }

  @ParameterizedTest
  @ValueSource(strings = {"pull", "handler", "batch"})
  void unorderedSingleActiveConsumer_takesAtMost250_whateverItsMemoryLimit(String kind)
      throws Exception {
    String queue = queue(true, 20);
    fixture.publish(queue, 0, MESSAGES);

    assertThat(
            takenInOutage(
                queue,
                fixture.messaging.consumer(queue).concurrency(16).memoryLimit(512 << 20),
                kind))
        .isLessThanOrEqualTo(250);
  }

  /**
   * Two earlier channels have left 250 to 399 ahead of 0 to 249. That happens if only some
   * consumers can read the policy.
   */
  @Test
  void policyThatLiftsTheLimit_keepsTheOrderOfMoreThan250() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 400);
    read(fixture, queue, 400);
    read(fixture, queue, 250);
    List<Integer> handled = new CopyOnWriteArrayList<>();
    try (AdminServer admin = AdminServer.start();
        RabbitMessaging instance =
            RabbitMessaging.builder().uri(fixture.node.uri()).managementUri(admin.url()).build()) {
      admin.answer(200, "{\"effective_policy_definition\": {\"delivery-limit\": 1000000}}");
      instance
          .consumer(queue)
          .assumeSingleConsumer()
          .ordered()
          .start(each -> handled.add(ConsumerFixture.number(each)));

      eventually().until(() -> handled.size() == 400);
      assertThat(handled).isSorted();
    }
  }

  /** Otherwise each restart of a fleet would bring more messages nearer to the delivery limit. */
  @ParameterizedTest
  @ValueSource(ints = {200, 503})
  void withManagementApi_takesOnly250OfWhatThreeInstancesHaveLeft(int status) throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, MESSAGES);
    read(fixture, queue, 750);
    try (AdminServer admin = AdminServer.start();
        RabbitMessaging instance =
            RabbitMessaging.builder().uri(fixture.node.uri()).managementUri(admin.url()).build()) {
      admin.answer(status, "{\"effective_policy_definition\": {}}");

      assertThat(
              takenInOutage(
                  queue, instance.consumer(queue).assumeSingleConsumer().ordered(), "handler"))
          .isLessThanOrEqualTo(250);
    }
  }

  @Test
  void prefetchOfTheApplication_isKept() throws Exception {
    String queue = queue(true, 20);
    fixture.publish(queue, 0, MESSAGES);

    fixture.messaging.consumer(queue).prefetch(700).pull();

    eventually().untilAsserted(() -> assertThat(fixture.ready(queue)).isEqualTo(MESSAGES - 700));
  }

  @Test
  void retriesThatFillThePrefetch_nameItAsTheRemedy() throws Exception {
    String queue = queue(true, 20);
    fixture.publish(queue, 0, 300);

    fixture
        .messaging
        .consumer(queue)
        .concurrency(16)
        .declareRetryQueues(false)
        .retryDelays(Duration.ofMinutes(1))
        .start(this::retry);

    eventually()
        .untilAsserted(
            () ->
                assertThat(fixture.messaging.health().findings())
                    .anyMatch(each -> each.advice().contains("a higher prefetch")));
  }

  /** On 4.3, a connection that is lost during a change would stop the queue. */
  @ParameterizedTest
  @CsvSource({"handler,0", "batch,0", "handler,10"})
  void unorderedSingleActiveConsumer_changesItsPrefetch_onlyBefore43(String kind, int prefetch)
      throws Exception {
    String queue = queue(true, 1_000_000);
    fixture.publish(queue, 0, MESSAGES);
    try (FaultProxy proxy = fixture.node.openProxy();
        RabbitMessaging instance = watch(through(fixture.node, proxy).build())) {
      AmqpTap tap = AmqpTap.on(proxy);
      var builder =
          instance
              .consumer(queue)
              .concurrency(16)
              .declareRetryQueues(false)
              .retryDelays(Duration.ofMillis(200));
      if (prefetch > 0) {
        builder.prefetch(prefetch);
      }
      if (kind.equals("batch")) {
        builder.startBatch(2, Duration.ofMillis(10), all -> all.forEach(this::retry));
      } else {
        builder.start(this::retry);
      }

      if (fixture.node.isAtLeast("4.3")) {
        eventually().until(() -> attempts.get() >= 8);
        assertThat(tap.methods("basic.consume")).hasSize(1);
      } else {
        eventually().until(() -> tap.methods("basic.consume").size() > 1);
      }
    }
  }
}
