package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.text;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static java.util.stream.Collectors.groupingBy;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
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
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** An ordered consumer of a quorum queue keeps its order when it is closed and started again. */
@NeedsRabbit
class QuorumOrderTest {
  private static final int MESSAGES = 600;
  private static final int KEYS = 10;
  private static final Duration LONG = Duration.ofMinutes(10);

  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());
  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();
  private volatile int failing = 200;

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  @ParameterizedTest
  @CsvSource({
    "handler,false",
    "handler,true",
    "batch,false",
    "pull,false",
    "batch,true",
    "pull,true"
  })
  void restartsBehindAFailingKey_keepTheOrder(String kind, boolean singleActive) throws Exception {
    String queue = fixture.queue("quorum", Map.of("x-single-active-consumer", singleActive));
    fixture.publish(queue, 0, MESSAGES);
    int passing = MESSAGES - (MESSAGES - failing) / KEYS;
    try (FaultProxy proxy = fixture.node.openProxy()) {

      runInstance(proxy, queue, kind, passing);
      eventually().until(() -> fixture.ready(queue) == MESSAGES - passing);
      runInstance(proxy, queue, kind, passing);
      eventually().until(() -> fixture.ready(queue) == MESSAGES - passing);
      failing = -1;
      runInstance(proxy, queue, kind, MESSAGES);
    }
    assertThat(byKey(List.copyOf(handled)))
        .isEqualTo(byKey(IntStream.range(0, MESSAGES).boxed().toList()));
  }

  private static Map<Integer, List<Integer>> byKey(List<Integer> numbers) {
    return numbers.stream().collect(groupingBy(each -> each % KEYS));
  }

  /** Consumes until {@code total} messages are handled and the queue has sent all the others. */
  private void runInstance(FaultProxy proxy, String queue, String kind, int total)
      throws Exception {
    try (RabbitMessaging instance = watch(through(fixture.node, proxy).build())) {
      var builder =
          instance
              .consumer(queue)
              .assumeSingleConsumer()
              .orderedBy(message -> "key " + Integer.parseInt(text(message.payload())) % KEYS)
              .retryDelays(LONG);
      PullConsumer<byte[]> pulled = kind.equals("pull") ? builder.pull() : null;
      if (kind.equals("handler")) {
        builder.start(this::handle);
      } else if (kind.equals("batch")) {
        builder.startBatch(5, Duration.ofMillis(10), this::handleBatch);
      }
      eventually()
          .until(
              () -> {
                if (pulled != null) {
                  handleWaiting(pulled);
                }
                return handled.size() >= total && fixture.ready(queue) == 0;
              });
    }
  }

  private void handle(Delivery<byte[]> delivery) {
    if (number(delivery) == failing) {
      delivery.retry();
    } else {
      handled.add(number(delivery));
      delivery.ack();
    }
  }

  private void handleBatch(List<Delivery<byte[]>> batch) {
    boolean failed = false;
    for (Delivery<byte[]> each : batch) {
      failed |= number(each) == failing;
      if (failed && number(each) % KEYS == failing % KEYS) {
        each.retry();
      } else {
        handled.add(number(each));
      }
    }
  }

  private void handleWaiting(PullConsumer<byte[]> consumer) throws InterruptedException {
    Duration wait = Duration.ofMillis(50);
    for (var next = consumer.poll(wait); next != null; next = consumer.poll(wait)) {
      handle(next);
    }
  }

  @Test
  void queueWithoutDeliveryLimit_keepsItsMessages_throughManyRestarts() throws Exception {
    String queue = ConsumerFixture.newName("unlimited");
    fixture.messaging.declare(
        RabbitQueue.quorum(queue).withoutDeliveryLimit().singleActiveConsumer());
    fixture.publish(queue, 0, 2);

    for (int start = 0; start < 23; start++) {
      eventually().until(() -> fixture.ready(queue) == 2);
      assertThat(PlainQuorumConsumer.readAll(fixture, queue)).containsExactly(0, 1);
    }
  }

  @Test
  void largeMessages_stayWithinTwiceTheMemoryLimit() throws Exception {
    String queue = fixture.queue("quorum", Map.of("x-single-active-consumer", true));
    for (int i = 0; i < 12; i++) {
      fixture.publish(queue, null, new byte[1 << 20]);
    }
    CountDownLatch release = new CountDownLatch(1);

    MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .ordered()
            .memoryLimit(4 << 20)
            .start(d -> release.await());

    try {
      eventually().until(() -> fixture.ready(queue) < 12);
      eventually()
          .during(Duration.ofMillis(500))
          .untilAsserted(
              () ->
                  assertThat(fixture.ready(queue))
                      .isEqualTo(
                          fixture.node.isAtLeast("4.2") && !fixture.node.isAtLeast("4.3") ? 6 : 4));
    } finally {
      release.countDown();
    }
    consumer.close();
    fixture.delete(queue);
  }

  /**
   * The queue sends more messages when it has stored the acknowledgements. If the consumer had been
   * cancelled by then, these would be requeued before those that it holds.
   */
  @Test
  @NeedsRabbit(ownProcess = true)
  @DisruptsBroker
  void close_keepsTheOrder_whileTheLogOfTheQueueStalls(RabbitNode node) throws Exception {
    try (ConsumerFixture stalled = new ConsumerFixture(node)) {
      String queue = stalled.queue("quorum");
      stalled.publish(queue, 0, 100);
      try (PullConsumer<byte[]> consumer =
          stalled.messaging.consumer(queue).assumeSingleConsumer().ordered().prefetch(40).pull()) {
        eventually().until(() -> stalled.ready(queue) == 60);
        node.eval(
            "sys:suspend(ra_log_wal), spawn(fun() -> timer:sleep(3000), sys:resume(ra_log_wal) end).");
        for (int i = 0; i < 10; i++) {
          ConsumerFixture.next(consumer).ack();
        }
      }

      eventually().until(() -> stalled.ready(queue) == 90);
      assertThat(stalled.broker.stored(queue))
          .map(Integer::valueOf)
          .isEqualTo(IntStream.range(10, 100).boxed().toList());
    }
  }

  /** After its stall, the queue says "0 ready" before it delivers what it has taken back. */
  @Test
  @NeedsRabbit(ownProcess = true)
  void start_keepsTheOrder_ifTheQueueStallsWhileItRequeues() throws Exception {
    RabbitNode node = RabbitNode.sharedProcess();
    try (ConsumerFixture plain = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy()) {
      String queue = plain.queue("quorum");
      plain.publish(queue, 0, 190);
      PlainQuorumConsumer.read(plain, queue, 190);
      var earlier = new PlainQuorumConsumer(node, queue);
      earlier.subscribe("earlier", 6, 0).await(6);
      AmqpTap tap = AmqpTap.on(proxy);
      AtomicBoolean stalled = new AtomicBoolean();
      proxy.tap(
          (connection, direction, bytes) -> {
            if (!tap.methods("basic.deliver").isEmpty() && !stalled.getAndSet(true)) {
              PlainQuorumConsumer.stall(node, queue, 2_000);
              earlier.abort();
            }
          });
      List<Integer> numbers = new CopyOnWriteArrayList<>();

      try (RabbitMessaging messaging = ConsumerFixture.through(node, proxy).build()) {
        messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .ordered()
            .prefetch(250)
            .start(delivery -> numbers.add(ConsumerFixture.number(delivery)));
        eventually().until(() -> numbers.size() >= 190);
      }

      assertThat(numbers).hasSize(190).isSorted();
    }
  }

  /** The broker holds back the acknowledgements after the first 32. */
  @ParameterizedTest
  @CsvSource({"false,0", "false,10", "true,10"})
  @NeedsRabbit(ownProcess = true)
  @DisruptsBroker
  void close_losesNoAcknowledgement_whileTheLogOfTheQueueStalls(
      boolean singleActive, int unhandled, RabbitNode node) throws Exception {
    try (ConsumerFixture stalled = new ConsumerFixture(node);
        FaultProxy proxy = node.openProxy()) {
      AmqpTap tap = AmqpTap.on(proxy);
      String queue = stalled.queue("quorum", Map.of("x-single-active-consumer", singleActive));
      stalled.publish(queue, 0, 200);
      try (RabbitMessaging instance = watch(through(node, proxy).build())) {
        PullConsumer<byte[]> consumer =
            instance
                .consumer(queue)
                .assumeSingleConsumer()
                .ordered()
                .prefetch(40 + unhandled)
                .pull();
        eventually().until(() -> tap.methods("basic.deliver").size() == 40 + unhandled);
        node.eval("sys:suspend(ra_log_wal).");
        try {
          for (int i = 1; i <= 40; i++) {
            int sent = i;
            ConsumerFixture.next(consumer).ack();
            eventually().until(() -> tap.methods("basic.ack").size() == sent);
          }
        } finally {
          node.eval("spawn(fun() -> timer:sleep(1500), sys:resume(ra_log_wal) end).");
        }
      }
      eventually().until(() -> stalled.ready(queue) >= 160 && stalled.consumers(queue) == 0);

      assertThat(PlainQuorumConsumer.readAll(stalled, queue))
          .isEqualTo(IntStream.range(40, 200).boxed().toList());
    }
  }
}
