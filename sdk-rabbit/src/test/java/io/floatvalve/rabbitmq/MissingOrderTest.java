package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The consumer of a queue with a single active consumer must name an order or a concurrency. */
@NeedsRabbit
class MissingOrderTest {
  private static final Map<String, Object> SINGLE_ACTIVE = Map.of("x-single-active-consumer", true);

  private final RabbitNode node = RabbitNode.shared();
  private final String queue = newName("unordered");
  private final AtomicInteger handled = new AtomicInteger();
  private final FaultProxy proxy;
  private final ConsumerFixture fixture;

  MissingOrderTest() throws Exception {
    proxy = node.openProxy();
    fixture = new ConsumerFixture(node, through(node, proxy));
  }

  @AfterEach
  void closeAll() {
    fixture.close();
    proxy.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"declared", "quorum", "classic"})
  void noHandlerStarts_withoutAnOrderOrAConcurrency(String kind) throws Exception {
    if (kind.equals("declared")) {
      fixture.messaging.declare(RabbitQueue.quorum(queue).singleActiveConsumer());
    } else {
      fixture.declare(queue, kind, SINGLE_ACTIVE);
    }
    var builder = fixture.messaging.consumer(queue);
    List<ThrowingCallable> starts =
        List.of(
            () -> builder.start(delivery -> {}),
            () -> builder.startBatch(2, Duration.ZERO, batch -> {}),
            () -> builder.startNonBlocking(CompletableFuture::completedFuture),
            () -> builder.startReplying(Codec.bytes(), Delivery::value));

    for (ThrowingCallable start : starts) {
      assertThatThrownBy(start)
          .hasMessageContainingAll(queue, "orderedBy(", "concurrency(1) keeps no order");
    }
    assertThat(fixture.consumers(queue)).isZero();
    assertThat(fixture.messaging.health().status()).isEqualTo(Health.Status.UP);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ordered", "orderedBy", "1", "16", "pull"})
  void consumerThatHasChosen_starts_withoutAFinding(String choice) throws Exception {
    fixture.declare(queue, "quorum", SINGLE_ACTIVE);
    var builder = fixture.messaging.consumer(queue);

    switch (choice) {
      case "ordered" -> builder.ordered().start(this::count);
      case "orderedBy" -> builder.orderedBy(Message::key).start(this::count);
      case "pull" -> {
        fixture.publish(queue, 0, 1);
        assertThat(ConsumerFixture.next(builder.pull())).isNotNull();
      }
      default -> builder.concurrency(Integer.parseInt(choice)).start(this::count);
    }

    if (!choice.equals("pull")) {
      awaitOneMessage();
    }
    assertThat(findings()).doesNotContain("order-not-kept");
  }

  @Test
  void lateBroker_givesAFinding_andTheConsumerRuns() throws Exception {
    fixture.declare(queue, "quorum", SINGLE_ACTIVE);
    proxy.refuse();
    proxy.cut(FaultProxy.Cut.RESET);
    fixture.messaging.consumer(queue).start(this::count);

    proxy.accept();

    assertRunsWithAFinding();
    assertThat(fixture.events).noneMatch(each -> each.type() == Event.Type.REFUSED_BY_BROKER);
  }

  @Test
  void queueThatIsCreatedAgainWithTheSetting_givesAFinding_andTheConsumerRuns() throws Exception {
    fixture.declare(queue, "classic", Map.of());
    fixture.messaging.consumer(queue).start(this::count);
    assertThat(findings()).isEmpty();

    fixture.delete(queue);
    fixture.declare(queue, "classic", SINGLE_ACTIVE);

    assertRunsWithAFinding();
  }

  private void assertRunsWithAFinding() throws Exception {
    awaitOneMessage();
    eventually().untilAsserted(() -> assertThat(findings()).containsExactly("order-not-kept"));
    assertThat(fixture.messaging.health().status()).isEqualTo(Health.Status.DEGRADED);
  }

  private void count(Delivery<byte[]> unused) {
    handled.incrementAndGet();
  }

  private void awaitOneMessage() throws Exception {
    fixture.publish(queue, 0, 1);
    eventually().until(() -> handled.get() == 1);
  }

  private List<String> findings() {
    return fixture.messaging.health().findings().stream().map(Health.Finding::code).toList();
  }
}
