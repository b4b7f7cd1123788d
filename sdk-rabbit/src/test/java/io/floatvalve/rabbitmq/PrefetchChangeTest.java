package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.delivery.ConsumerKind;
import io.floatvalve.rabbitmq.internal.subscription.RabbitConsumerSettings;
import io.floatvalve.rabbitmq.internal.subscription.StreamOffset;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Changes the prefetch while a consumer is running. */
@NeedsRabbit
@Timeout(180)
class PrefetchChangeTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());
  private final SubscriptionFixture subscriptions = new SubscriptionFixture(RabbitNode.shared());

  @AfterEach
  void closeFixtures() {
    subscriptions.close();
    fixture.close();
  }

  static Stream<Arguments> queues() {
    RabbitConsumerSettings unknown = RabbitConsumerSettings.defaults();
    return Stream.of(
        Arguments.of("classic", unknown),
        Arguments.of("classic", settings(RabbitQueue.classic("any"), false)),
        Arguments.of("quorum", unknown));
  }

  @ParameterizedTest
  @MethodSource("queues")
  void prefetchChanges_neitherRedeliverNorReorderMessages(
      String type, RabbitConsumerSettings settings) throws Exception {
    int messages = 20_000;
    String queue = fixture.queue(type);
    fixture.publish(queue, 0, messages);
    ReceiveLink link = subscriptions.open(queue, 8, 1L << 30, settings);
    Random random = new Random(7);
    ArrayDeque<Received> unacknowledged = new ArrayDeque<>();
    int expected = 0;
    int changes = 0;
    int mostWaiting = 0;
    link.setPrefetch(20, 0);
    long next = System.nanoTime();
    long deadline = next + TIMEOUT.toNanos();

    while (expected < messages || !unacknowledged.isEmpty()) {
      assertThat(System.nanoTime())
          .as("message %d must arrive before the deadline", expected)
          .isLessThan(deadline);
      Received received = link.poll();
      if (received != null) {
        assertThat(ConsumerFixture.text(received.message().payload())).isEqualTo("" + expected++);
        assertThat(received.redelivered()).isFalse();
        unacknowledged.add(received);
      }
      if (unacknowledged.size() > 8 || received == null) {
        Received oldest = unacknowledged.poll();
        if (oldest != null) {
          link.ack(oldest);
        }
      }
      mostWaiting = Math.max(mostWaiting, link.observe().waiting());
      if (System.nanoTime() >= next && expected < messages - 1_000) {
        link.setPrefetch(1 + random.nextInt(300), 0);
        changes++;
        next = System.nanoTime() + 60_000_000;
      }
    }

    assertThat(link.flush(TIMEOUT)).isZero();
    link.close(TIMEOUT);
    assertThat(fixture.ready(queue)).isZero();
    assertThat(changes).isPositive();
    assertThat(mostWaiting).isLessThan(1_300);
    assertThat(subscriptions.events).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void prefetch_canBeRaised_whileNoMessageIsAcknowledged(String type) throws Exception {
    String queue = fixture.queue(type);
    fixture.publish(queue, 0, 300);
    ReceiveLink link = subscriptions.open(queue, 1);

    link.setPrefetch(8, 0);
    eventually().until(() -> link.waiting() == 10);
    link.setPrefetch(40, 0);

    // The old consumer keeps its 10 messages. The new one receives 49: 40 that wait, 1 for the
    // handler, and 8 for unsent acknowledgements.
    eventually().until(() -> link.waiting() == 59);
    // A quorum queue lists a cancelled consumer until its messages are acknowledged.
    if (type.equals("classic")) {
      eventually().until(() -> fixture.consumers(queue) == 1);
    }
    assertThat(link.observe().unusedPrefetch()).isZero();
    assertThat(link.observe().prefetch()).isEqualTo(59 - 1 - 8);
    assertThat(fixture.ready(queue)).isEqualTo(300 - 59);
    link.close(TIMEOUT);
    eventually().until(() -> fixture.ready(queue) == 300);
  }

  @Test
  void prefetch_isLoweredOnlyAfterMessagesAreAcknowledged() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 500);
    ReceiveLink link = subscriptions.open(queue, 1);
    link.setPrefetch(100, 0);
    eventually().until(() -> link.waiting() > 100);
    link.setPrefetch(50, 0);
    int delivered = 101 + 20 + 51 + 10;
    eventually().until(() -> link.waiting() == delivered);

    link.setPrefetch(10, 0);

    assertThat(link.observe().prefetch()).isEqualTo(delivered - 1 - 10);
    for (int i = 0; i < delivered; i++) {
      Received received = Objects.requireNonNull(link.poll());
      assertThat(ConsumerFixture.text(received.message().payload())).isEqualTo("" + i);
      link.ack(received);
    }
    eventually()
        .until(
            () -> {
              Received received = link.poll();
              if (received != null) {
                link.ack(received);
              }
              return link.observe().prefetch() == 10;
            });
    link.close(TIMEOUT);
  }

  /**
   * Messages of the new consumer are not requeued, because the broker would immediately redeliver
   * them to the same consumer.
   */
  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void lowerPrefetch_requeuesOnlyMessagesOfTheOldConsumer(String type) throws Exception {
    String queue = fixture.queue(type);
    fixture.addBusyConsumer(queue);
    fixture.publish(queue, 0, 49);
    ReceiveLink link = unordered(queue);
    link.setPrefetch(40, 0);
    eventually().until(() -> link.waiting() == 49); // the queue is empty
    AtomicInteger requeued = new AtomicInteger(link.requeueWaiting(0));
    assertThat(requeued).hasValue(0);

    link.setPrefetch(2, 0);

    eventually()
        .until(
            () -> {
              requeued.addAndGet(link.requeueWaiting(0));
              // At most 12 messages remain: 4 of the new consumer, and 8 of the old one.
              return link.waiting() <= 12 && fixture.ready(queue) == 49 - link.waiting();
            });
    int remaining = link.waiting();
    assertThat(requeued).hasValueGreaterThanOrEqualTo(49 - remaining);
    assertThat(link.requeueWaiting(0)).isZero();
    assertThat(link.waiting()).isEqualTo(remaining);
    link.close(TIMEOUT);
  }

  /**
   * A quorum queue counts each requeue as a failed delivery. Requeuing a message twice could exceed
   * the delivery limit.
   */
  @Test
  void redeliveredMessages_areNotRequeued_whenThePrefetchShrinks() throws Exception {
    String queue = fixture.queue("quorum", Map.of("x-delivery-limit", 2));
    fixture.addBusyConsumer(queue);
    fixture.publish(queue, 0, 49);
    ReceiveLink first = unordered(queue);
    first.setPrefetch(40, 0);
    eventually().until(() -> first.waiting() == 49);
    first.close(TIMEOUT); // requeues all messages, which the queue counts as failed deliveries
    ReceiveLink link = unordered(queue);
    link.setPrefetch(40, 0);
    eventually().until(() -> link.waiting() == 49);
    fixture.publish(queue, 49, 100);

    link.setPrefetch(2, 0);
    eventually().until(() -> link.waiting() == 53);

    assertRequeuesNothing(link);
    assertThat(link.waiting()).isEqualTo(53);
    link.close(TIMEOUT);
  }

  @ParameterizedTest
  @CsvSource({
    "classic, ''",
    "quorum, ''",
    "classic, x-message-ttl",
    "quorum, x-max-length",
    "quorum, x-message-ttl"
  })
  void nothingIsRequeued_withoutAnotherConsumer_orUnderALimit(String type, String limit)
      throws Exception {
    String queue = fixture.queue(type, limit.isEmpty() ? Map.of() : Map.of(limit, 600_000));
    if (!limit.isEmpty()) {
      fixture.addBusyConsumer(queue);
    }
    fixture.publish(queue, 0, 100);
    ReceiveLink link = unordered(queue);
    link.setPrefetch(40, 0);
    eventually().until(() -> link.waiting() == 49);

    link.setPrefetch(2, 0);
    eventually().until(() -> link.waiting() == 53);

    assertRequeuesNothing(link);
    link.close(TIMEOUT);
  }

  /** Takes long enough for the channel to count the consumers twice. */
  private static void assertRequeuesNothing(ReceiveLink link) throws InterruptedException {
    for (int i = 0; i < 13; i++) {
      assertThat(link.requeueWaiting(0)).isZero();
      TimeUnit.MILLISECONDS.sleep(100);
    }
  }

  private ReceiveLink unordered(String queue) {
    return subscriptions.open(queue, 1);
  }

  /** A second consumer in line may take over, but only when the first has handled its messages. */
  @ParameterizedTest
  @CsvSource({
    "classic,false,1",
    "classic,false,2",
    "classic,true,1",
    "quorum,false,1",
    "quorum,false,2"
  })
  void prefetchOfTheOnlyActiveConsumer_isRaised_inOrder(
      String type, boolean exclusive, int consumers) throws Exception {
    String queue = fixture.queue(type, Map.of("x-single-active-consumer", !exclusive));
    fixture.publish(queue, 0, 2_000);
    RabbitConsumerSettings settings =
        new RabbitConsumerSettings(
            null,
            0,
            exclusive,
            false,
            false,
            null,
            RabbitConsumerSettings.ACKNOWLEDGEMENT_DELAY,
            true,
            null,
            ConsumerKind.OWN);
    List<ReceiveLink> links =
        Stream.generate(() -> subscriptions.open(queue, 1, 1L << 30, settings))
            .limit(consumers)
            .toList();
    links.forEach(link -> link.setPrefetch(8, 0));
    eventually().until(() -> links.stream().anyMatch(link -> link.waiting() > 64));
    AtomicInteger expected = new AtomicInteger();

    links.forEach(link -> link.setPrefetch(200, 0));

    eventually()
        .pollInterval(Duration.ofMillis(2))
        .until(
            () -> {
              links.forEach(link -> handleNext(link, expected));
              return links.stream().anyMatch(link -> link.waiting() > 200);
            });
    eventually()
        .until(
            () -> {
              for (int i = 0; i < 500; i++) {
                links.forEach(link -> handleNext(link, expected));
              }
              return expected.get() == 2_000;
            });
    assertThat(subscriptions.events).isEmpty();
    links.forEach(link -> link.close(TIMEOUT));
    assertThat(fixture.ready(queue)).isZero();
  }

  private static void handleNext(ReceiveLink link, AtomicInteger expected) {
    Received received = link.poll();
    if (received != null) {
      assertThat(ConsumerFixture.text(received.message().payload()))
          .isEqualTo("" + expected.getAndIncrement());
      assertThat(received.redelivered()).isFalse();
      link.ack(received);
    }
  }

  @Test
  void firstPrefetch_isGenerousForExclusiveConsumersAndStreams() throws Exception {
    RabbitQueue classic = RabbitQueue.classic(ConsumerFixture.newName("fixed"));
    RabbitQueue single =
        RabbitQueue.quorum(ConsumerFixture.newName("fixed"))
            .argument("x-single-active-consumer", true);
    RabbitQueue stream = RabbitQueue.stream(ConsumerFixture.newName("fixed"));
    for (RabbitConsumerSettings settings :
        new RabbitConsumerSettings[] {
          settings(single, false), settings(classic, true), settings(stream, false)
        }) {
      var declared = java.util.Objects.requireNonNull(settings.queue());
      String queue = declared.name();
      fixture.broker.withChannel(
          channel -> {
            declared.declare(channel);
            return true;
          });
      ReceiveLink link = subscriptions.open(queue, 2, 1L << 30, settings);
      assertThat(link.traits().resizable()).isFalse();
      assertThat(link.traits().note()).isEmpty();
      link.setPrefetch(4, 0);
      link.setPrefetch(400, 0);
      assertThat(link.observe().prefetch()).isEqualTo(64);
      link.close(TIMEOUT);
      fixture.delete(queue);
    }
  }

  @Test
  void prefetchChange_usesAtMostTwiceTheMemoryLimit() throws Exception {
    String queue = fixture.queue("classic");
    byte[] body = new byte[600 << 10];
    for (int i = 0; i < 180; i++) {
      fixture.publish(queue, null, body);
    }
    ReceiveLink link = subscriptions.open(queue, 16, 32L << 20, RabbitConsumerSettings.defaults());
    link.setPrefetch(1_000, 0);

    eventually().until(() -> link.waiting() >= 30);
    eventually()
        .during(Duration.ofSeconds(2))
        .until(() -> link.waiting() <= (64 << 20) / body.length);
    link.close(TIMEOUT);
    fixture.delete(queue);
  }

  @Test
  void prefetch_staysWithinTheLimitOfUnacknowledgedMessages() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 100);
    ReceiveLink link = subscriptions.open(queue, 4);
    link.limitUnacknowledged(1);
    link.setPrefetch(50, 0);
    eventually().until(() -> link.waiting() == 1);
    eventually().during(Duration.ofMillis(500)).until(() -> link.waiting() == 1);

    link.limitUnacknowledged(Integer.MAX_VALUE);
    boolean acked = link.ack(java.util.Objects.requireNonNull(link.poll()));

    assertThat(acked).isTrue();
    eventually().until(() -> link.waiting() > 40);
    link.close(TIMEOUT);
    fixture.delete(queue);
  }

  @Test
  void flush_returnsHowManyAcksWereLostWithTheConnection() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 3);
    RabbitNode node = RabbitNode.shared();
    CompletableFuture<Boolean> end = new CompletableFuture<>();
    try (FaultProxy proxy = node.openProxy();
        SubscriptionFixture cut =
            new SubscriptionFixture(
                RabbitNode.of("amqp://guest:guest@" + proxy.host() + ":" + proxy.port()))) {
      ReceiveLink link = cut.open(queue, 4);
      link.setPrefetch(100, 0);
      eventually().until(() -> link.waiting() == 3);
      stopTimer(
          Objects.requireNonNull(cut.broker.connectionsFor(queue).first().current()).timer(), end);
      for (int i = 0; i < 3; i++) {
        link.ack(Objects.requireNonNull(link.poll()));
      }

      proxy.cut(FaultProxy.Cut.RESET);
      eventually().until(() -> !cut.events.isEmpty());

      assertThat(link.flush(TIMEOUT)).isEqualTo(3);
    } finally {
      end.complete(true);
    }
  }

  /**
   * Occupies the thread that writes acknowledgements. A long delay would not hold them back,
   * because it also writes them when a subscription ends, which can be after the first deliveries.
   */
  private static void stopTimer(ConnectionTimer timer, CompletableFuture<Boolean> until) {
    CompletableFuture<Boolean> stopped = new CompletableFuture<>();
    timer.add(
        new ConnectionTimer.Task() {
          @Override
          public long nextRunNanos() {
            return stopped.isDone() ? ConnectionTimer.NEVER : 0;
          }

          @Override
          public void run(WriteBuffer out) {
            stopped.complete(true);
            until.join();
          }
        });
    timer.wakeAt(0);
    stopped.join();
  }

  @Test
  void firstPrefetch_assumesLargeMessages() throws Exception {
    String queue = fixture.queue("classic");
    for (int i = 0; i < 20; i++) {
      fixture.publish(queue, null, new byte[1 << 20]);
    }
    ReceiveLink link = subscriptions.open(queue, 64, 4 << 20, RabbitConsumerSettings.defaults());

    link.setPrefetch(8, 0); // without the memory limit, the prefetch would be 86

    eventually().until(() -> link.waiting() == 8);
    eventually().until(() -> fixture.ready(queue) == 12);
    link.close(TIMEOUT);
  }

  @Test
  void smallMessages_raiseThePrefetch_andLargeMessagesLowerIt() throws Exception {
    String queue = fixture.queue("classic");
    ReceiveLink link = subscriptions.open(queue, 4, 500_000, RabbitConsumerSettings.defaults());
    link.setPrefetch(8, 0);
    assertThat(link.observe().prefetch()).isEqualTo(1);
    for (int i = 0; i < 4; i++) {
      fixture.publish(queue, null, new byte[100]);
    }
    eventually().until(() -> link.observe().prefetch() >= 8 && link.waiting() == 4);
    for (int i = 0; i < 60; i++) {
      fixture.publish(queue, null, new byte[100_000]);
    }

    // The memory limit allows 10 messages, including 4 in handlers and 1 whose acknowledgement is
    // not sent yet.
    int[] handled = {0};
    eventually()
        .pollInterval(Duration.ofMillis(5))
        .until(
            () -> {
              Received received = link.poll();
              if (received != null) {
                link.ack(received);
                handled[0]++;
              }
              return link.observe().prefetch() + 4 + 1 <= 10;
            });
    assertThat(handled[0]).isLessThan(64);
    link.close(TIMEOUT);
  }

  private static RabbitConsumerSettings settings(RabbitQueue queue, boolean exclusive) {
    return new RabbitConsumerSettings(
        queue.declaration(),
        0,
        exclusive,
        false,
        false,
        queue.declaration().arguments().containsValue("stream") ? StreamOffset.named("next") : null,
        RabbitConsumerSettings.ACKNOWLEDGEMENT_DELAY,
        true,
        null,
        ConsumerKind.OWN);
  }
}
