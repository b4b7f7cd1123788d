package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A single active consumer closes, and its standby takes over. */
@NeedsRabbit
class QuorumTakeoverTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());
  private final String queue = newName("takeover");

  @BeforeEach
  void declareQueue() {
    fixture.messaging.declare(
        RabbitQueue.quorum(queue).withoutDeliveryLimit().singleActiveConsumer());
  }

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void close_doesNotWaitUntilArrivingMessagesFillThePrefetch(boolean batches) throws Exception {
    AtomicInteger handled = new AtomicInteger();
    var builder =
        fixture
            .messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .orderedBy(message -> "one key")
            .prefetch(2_000);
    MessageConsumer active =
        batches
            ? builder.startBatch(100, Duration.ofMillis(10), all -> handled.addAndGet(all.size()))
            : builder.start(delivery -> handled.incrementAndGet());
    fixture.publish(queue, 0, 1);
    eventually().until(() -> handled.get() == 1);
    try (var standby =
        new PlainQuorumConsumer(fixture.node, queue).subscribe("standby", 2_000, 0)) {
      int sent = 1;
      for (; standby.received.isEmpty(); sent++) {
        standby.channel.basicPublish("", queue, null, String.valueOf(sent).getBytes(UTF_8));
        Thread.sleep(20); // sets the rate
        if (sent == 10) {
          new Thread(active::close).start();
        }
      }

      assertThat(sent).isLessThan(500);
      assertThat(standby.await(sent - handled.get()))
          .isEqualTo(IntStream.range(handled.get(), sent).boxed().toList());
    }
  }

  @Test
  void standby_doesNotClaimToReceiveMessages_andExpectsThoseOfItsPredecessor() throws Exception {
    fixture.publish(queue, 0, 200);
    AtomicInteger handled = new AtomicInteger();
    try (var active = new PlainQuorumConsumer(fixture.node, queue)) {
      active.subscribe("active", 200, 0).await(200);
      fixture
          .messaging
          .consumer(queue)
          .assumeSingleConsumer()
          .ordered()
          .start(delivery -> handled.incrementAndGet());
      // In its first 5 seconds, every consumer expects redeliveries.
      eventually()
          .during(Duration.ofSeconds(6))
          .until(() -> fixture.messaging.health().status() == Health.Status.UP);
    }
    eventually().until(() -> handled.get() == 200);

    assertThat(fixture.messaging.explain()).doesNotContain("were repeated");
    assertThat(fixture.reported(Event.Type.CONNECTED, "or as a standby")).isTrue();
    assertThat(fixture.reported(Event.Type.CONNECTED, "receives messages")).isFalse();
  }
}
