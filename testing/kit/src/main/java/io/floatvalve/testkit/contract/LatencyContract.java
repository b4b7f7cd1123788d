package io.floatvalve.testkit.contract;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The latencies that need a publish time, which the brokers in memory do not store. */
interface LatencyContract {
  /** An ordered consumer retries in memory, and any other through the broker. */
  @ParameterizedTest
  @EnumSource(Ordering.class)
  default void endToEndLatency_includesAllRetries(Ordering ordering, Fixture fixture)
      throws Exception {
    Duration delay = Duration.ofMillis(200);
    AtomicLong firstCall = new AtomicLong();
    AtomicLong lastCall = new AtomicLong();
    MessageConsumer consumer =
        fixture
            .consumer(ordering)
            .retryDelays(delay)
            .maxAttempts(3)
            .start(
                delivery -> {
                  (delivery.attempt() == 1 ? firstCall : lastCall).set(System.nanoTime());
                  if (delivery.attempt() < 3) {
                    delivery.retry();
                  }
                });
    long before = System.nanoTime();
    fixture.publisher().open().publish(Message.builder(new byte[1]).key("k").build());

    fixture.waitUntil(
        () -> consumer.latency().histogram(Latency.Stage.HANDLER).getTotalCount() == 3);
    Latency latency = consumer.latency();
    assertThat(List.of(Latency.Stage.TRANSIT, Latency.Stage.PREFETCH, Latency.Stage.END_TO_END))
        .allSatisfy(stage -> assertThat(latency.histogram(stage).getTotalCount()).isOne());
    assertThat((double) latency.histogram(Latency.Stage.END_TO_END).getMaxValue())
        .isBetween(0.98 * (lastCall.get() - firstCall.get()), 1.02 * (System.nanoTime() - before));
  }
}
