package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@NeedsRabbit
@Tag("slow")
class RetryTimeoutTest {
  private final RabbitNode node = RabbitNode.sharedProcess();

  private void setTimeout(int millis, int checkMillis) {
    node.ctl(
        "eval",
        "application:set_env(rabbit, consumer_timeout, "
            + millis
            + "), application:set_env(rabbit, channel_tick_interval, "
            + checkMillis
            + ").");
  }

  @Test
  void retryBeyondTheConsumerTimeout_keepsTheSourceChannel() throws Exception {
    setTimeout(4_000, 200);
    try (ConsumerFixture fixture = new ConsumerFixture(node)) {
      String queue = fixture.queue("classic");
      // A second timeout would delete the messages.
      fixture.declare(queue + ".retry", "quorum", Map.of("x-delivery-limit", 1));
      AtomicInteger retried = new AtomicInteger();
      fixture
          .messaging
          .consumer(queue)
          .retryDelays(Duration.ofSeconds(10))
          .start(
              d -> {
                if (d.attempt() == 1) {
                  d.retry();
                } else {
                  retried.incrementAndGet();
                }
              });
      fixture.publish(queue, 0, 40);

      await().atMost(TIMEOUT).until(retried::get, count -> count == 40);
      assertThat(fixture.events).noneMatch(each -> each.text().contains("PRECONDITION_FAILED"));
    } finally {
      setTimeout(1_800_000, 60_000);
    }
  }
}
