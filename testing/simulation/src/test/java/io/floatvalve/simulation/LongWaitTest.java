package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.HdrHistogram.HistogramLogReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

final class LongWaitTest {
  private static final Duration WAIT = Duration.ofDays(3);

  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  @Test
  void messageThatHasWaitedForDays_hasThatLatency(@TempDir Path folder) throws IOException {
    try (Messaging instance = time.broker.connect()) {
      instance.logLatencies(folder);
      var orders = instance.publisher("orders").open();
      orders
          .publishAsync(Message.builder(new byte[1]).build(), System.nanoTime() - WAIT.toNanos())
          .join();

      assertShowsTheWait(orders.latency(), instance);
    }

    assertThat(loggedMaxima(folder).get("orders.publish"))
        .isCloseTo((double) WAIT.toNanos(), withinPercentage(1));
  }

  private static void assertShowsTheWait(Latency latency, Messaging instance) {
    assertThat(latency.histogram(Latency.Stage.PUBLISH).getMaxValue())
        .isCloseTo(WAIT.toNanos(), withinPercentage(1));
    assertThat(latency.toString()).contains(" 3.0 days");
    assertThat(instance.metrics())
        .filteredOn(
            each -> each.name().endsWith(".seconds") && each.tags().containsValue("publish"))
        .hasSize(5)
        .allSatisfy(
            each ->
                assertThat(each.value()).isCloseTo((double) WAIT.toSeconds(), withinPercentage(1)));
  }

  private static Map<String, Double> loggedMaxima(Path folder) throws IOException {
    Map<String, Double> byTag = new HashMap<>();
    try (Stream<Path> files = Files.list(folder);
        var log = new HistogramLogReader(files.findFirst().orElseThrow().toFile())) {
      for (var each = log.nextIntervalHistogram();
          each != null;
          each = log.nextIntervalHistogram()) {
        byTag.put(each.getTag(), each.getMaxValueAsDouble());
      }
    }
    return byTag;
  }
}
