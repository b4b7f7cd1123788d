package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers recover from failures of the broker, the network and the queue. */
@NeedsRabbit(ownProcess = true)
@Timeout(180)
@SuppressWarnings("try") // consumers work in the background until they are closed
class ConsumeFaultsTest {
  private final RabbitNode node = RabbitNode.shared();
  private FaultProxy proxy;
  private ConsumerFixture fixture;

  @BeforeEach
  void connectThroughProxy() throws Exception {
    proxy = node.openProxy();
    fixture =
        new ConsumerFixture(
            node,
            through(node, proxy).connectionFactory(factory -> factory.setRequestedHeartbeat(5)));
  }

  @AfterEach
  void closeConnections() {
    fixture.close();
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void repeatedConnectionLoss_losesNoMessage(String type) throws Exception {
    String queue = fixture.queue(type);
    int messages = 5_000;
    fixture.publish(queue, 0, messages);
    Map<Integer, Integer> times = new ConcurrentHashMap<>();
    AtomicInteger handled = new AtomicInteger();

    try (MessageConsumer consumer =
        fixture
            .messaging
            .consumer(queue)
            .concurrency(8)
            .start(
                delivery -> {
                  times.merge(number(delivery), 1, Integer::sum);
                  handled.incrementAndGet();
                  new CountDownLatch(1).await(1, TimeUnit.MILLISECONDS);
                })) {
      for (int i = 1; i <= 4; i++) {
        int threshold = i * messages / 6;
        eventually().until(() -> handled.get() > threshold);
        proxy.cut(i % 2 == 0 ? FaultProxy.Cut.RESET : FaultProxy.Cut.END);
      }
      eventually().until(() -> times.size() == messages);
      eventually().until(() -> fixture.ready(queue) == 0 && unacknowledged() == 0);

      assertThat(count(fixture.messaging, "consumer.reconnects")).isBetween(1L, 4L);
      assertThat(fixture.messaging.close(TIMEOUT)).isTrue();
    }

    assertThat(fixture.ready(queue)).isZero();
    fixture.delete(queue);
  }

  /**
   * A quorum queue counts a lost connection as a failed delivery of every unacknowledged message.
   * So after a reconnect, the consumer first receives one message at a time.
   */
  @Test
  void onlyTheMessageThatCausesCrashes_isDeadLettered() throws Exception {
    String dead = fixture.queue("classic");
    String queue =
        fixture.queue(
            "quorum",
            Map.of(
                "x-delivery-limit",
                2,
                "x-dead-letter-exchange",
                "",
                "x-dead-letter-routing-key",
                dead));
    fixture.publish(queue, 0, 100);

    for (int crash = 0; crash < 6 && fixture.ready(dead) == 0; crash++) {
      try (FaultProxy process = node.openProxy();
          ConsumerFixture crashing =
              new ConsumerFixture(
                  node,
                  through(node, process)
                      .timeouts(Timeouts.DEFAULTS.withConsumerClose(Duration.ZERO))
                      .closeTimeout(Duration.ofMillis(1)))) {
        CountDownLatch begun = new CountDownLatch(1);
        crashing
            .messaging
            .consumer(queue)
            .concurrency(1)
            .start(
                delivery -> {
                  if (number(delivery) == 0) {
                    begun.countDown();
                    // Blocks until the test closes the connection, as if the process had crashed.
                    new CountDownLatch(1).await();
                  }
                });
        assertThat(begun.await(TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();
        process.refuse();
        process.cut(FaultProxy.Cut.RESET);
      }
      eventually().until(() -> fixture.consumers(queue) == 0);
    }

    assertThat(fixture.receiveAll(dead))
        .extracting(each -> ConsumerFixture.text(each.getBody()))
        .containsExactly("0");
  }

  private long unacknowledged() {
    return count(fixture.messaging, "consumer.waiting")
        + count(fixture.messaging, "consumer.unacknowledged");
  }

  @ParameterizedTest
  @CsvSource({"classic,true", "classic,false", "quorum,true", "quorum,false"})
  void consumer_resumesWhenItsDeletedQueueIsCreatedAgain(String type, boolean adaptive)
      throws Exception {
    String queue = fixture.queue(type);
    fixture.publish(queue, 0, 10);
    Set<Integer> seen = ConcurrentHashMap.newKeySet();

    var builder = fixture.messaging.consumer(queue);
    // If a change of the prefetch meets the deletion, RabbitMQ 4 can answer with a bare 541.
    String reason = adaptive ? "" : "was deleted";

    try (MessageConsumer consumer =
        (adaptive ? builder : builder.prefetch(1))
            .start(
                delivery -> {
                  seen.add(number(delivery));
                })) {
      eventually().until(() -> seen.size() == 10);
      fixture.delete(queue);
      eventually()
          .untilAsserted(
              () ->
                  assertThat(fixture.reported(Event.Type.CONNECTION_LOST, reason))
                      .as(() -> fixture.events + "\n" + fixture.messaging.explain())
                      .isTrue());
      eventually().until(() -> fixture.reported(Event.Type.REFUSED_BY_BROKER, "404"));
      fixture.declare(queue, type, Map.of());
      fixture.publish(queue, 10, 20);

      eventually().until(() -> seen.size() == 20);
    }
  }

  @Test
  void refusedConsumer_isRetriedWithIncreasingPauses() throws Exception {
    String queue = fixture.queue("classic");
    fixture.publish(queue, 0, 10);
    CountDownLatch firstConsumerMayEnd = new CountDownLatch(1);
    Set<Integer> seen = ConcurrentHashMap.newKeySet();

    try (ConsumerFixture other = new ConsumerFixture(node)) {
      try (MessageConsumer first =
          other
              .messaging
              .consumer(queue)
              .start(
                  delivery -> {
                    firstConsumerMayEnd.await(60, TimeUnit.SECONDS);
                    delivery.retry();
                  })) {
        eventually().until(() -> other.consumers(queue) > 0);
        fixture
            .messaging
            .consumer(queue)
            .exclusive()
            .start(
                delivery -> {
                  seen.add(number(delivery));
                });
        eventually().until(() -> fixture.reported(Event.Type.CONNECTION_LOST, "403"));
        long start = System.nanoTime();
        eventually().until(() -> connectionLosses() >= 5);
        // The second attempt follows immediately, the next ones after 100, 200 and 400 ms.
        assertThat(Duration.ofNanos(System.nanoTime() - start))
            .isGreaterThan(Duration.ofMillis(300));
        firstConsumerMayEnd.countDown();
      }

      eventually().until(() -> seen.size() == 10);
      assertThat(fixture.ready(queue)).isZero();
    }
  }

  private long connectionLosses() {
    return List.copyOf(fixture.events).stream()
        .filter(event -> event.type() == Event.Type.CONNECTION_LOST)
        .count();
  }
}
