package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.simulation.broker.Instance;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What health says while a batch consumer collects messages for its next call. */
final class OpenBatchFindingTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  @ParameterizedTest
  @CsvSource({"5, 0.1", "20, 0.1", "60, 45"})
  void batchThatFills_isNoFinding(int maxWaitSeconds, double secondsBetweenMessages) {
    Instance instance = time.broker.connect();
    var calls = new AtomicInteger();
    instance
        .consumer("q")
        .startBatch(
            500,
            Duration.ofSeconds(maxWaitSeconds),
            batch -> {
              Time.sleep(0.2);
              calls.incrementAndGet();
            });

    while (calls.get() < 3) {
      publish();
      Time.sleep(secondsBetweenMessages);
      assertThat(instance.health().findings()).isEmpty();
      assertThat(instance.explain()).doesNotContain("STALLED");
    }
  }

  @Test
  void batchThatWaitsForItsRetry_isReported() {
    Instance instance = time.broker.connect();
    instance
        .consumer("q")
        .orderedBy(message -> "key")
        .retryDelays(Duration.ofMinutes(1))
        .startBatch(500, Duration.ofSeconds(5), batch -> batch.forEach(each -> each.retry()));

    publish();
    Time.sleep(10);

    assertThat(instance.health().findings())
        .map(Health.Finding::code)
        .contains("waiting-for-retry");
  }

  @Test
  void batchThatFillsAgainInAnOutage_isReported() {
    Instance instance = time.broker.connect();
    instance
        .consumer("q")
        .backOffOn(ArithmeticException.class)
        .startBatch(
            500,
            Duration.ofSeconds(20),
            batch -> {
              throw new ArithmeticException();
            });

    publish();
    Time.sleep(30);

    assertThat(instance.health().findings()).isNotEmpty();
  }

  private void publish() {
    time.broker.store("q", Message.builder(new byte[1]).build());
  }
}
