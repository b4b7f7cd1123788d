package io.floatvalve;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.floatvalve.internal.latency.LatencyRecorder;
import io.floatvalve.internal.latency.LatencyView;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.ReentrantLock;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogReader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LatencyLogTest {
  private final LatencyRecorder handler =
      new LatencyRecorder("started-handled", new ReentrantLock());

  private Latency latency() {
    return LatencyView.ofConsumer(LatencyRecorder.snapshot(List.of(handler)));
  }

  @Test
  void logFile_containsOnlyLatenciesSinceItWasOpened(@TempDir Path folder) throws IOException {
    handler.record(1_000_000);
    try (LatencyLog log = LatencyLog.open(folder.resolve("new"), Duration.ofHours(1))) {
      log.add("all orders", this::latency);
      handler.record(5_000_000);
      handler.record(7_000_000);
    }

    try (var files = Files.list(folder.resolve("new"))) {
      var reader = new HistogramLogReader(files.findFirst().orElseThrow().toFile());
      Histogram interval = (Histogram) reader.nextIntervalHistogram();
      assertThat(interval.getTag()).isEqualTo("all_orders.handler");
      assertThat(interval.getTotalCount()).isEqualTo(2);
      assertThat(reader.nextIntervalHistogram()).isNull();
      reader.close();
    }
  }

  @Test
  void namesInOtherScripts_stayApart(@TempDir Path folder) throws IOException {
    try (LatencyLog log = LatencyLog.open(folder, Duration.ofHours(1))) {
      List.of("注文", "請求", "配送").forEach(name -> log.add(name, this::latency));
      handler.record(5_000_000);
    }

    try (var files = Files.list(folder)) {
      assertThat(Files.readString(files.findFirst().orElseThrow()))
          .contains("Tag=注文.handler,", "Tag=請求.handler,", "Tag=配送.handler,");
    }
  }

  @Test
  void nameWithTheTagOfAnotherName_doesNotReplaceIt(@TempDir Path folder) throws IOException {
    try (LatencyLog log = LatencyLog.open(folder, Duration.ofHours(1))) {
      log.add("orders/eu", this::latency).add("orders/eu", this::latency);

      assertThatIllegalArgumentException()
          .isThrownBy(() -> log.add("orders:eu", this::latency))
          .withMessageContainingAll("'orders/eu'", "'orders:eu'", "'orders_eu'");
    }
  }

  @Test
  void toString_returnsAnAlignedTable() {
    handler.record(80_000);
    handler.record(2_500_000_000L);

    List<String> lines = latency().toString().lines().toList();

    assertThat(lines).hasSize(2);
    assertThat(lines.get(0)).contains("stage", "count", "p50", "p99", "p99.9", "max");
    assertThat(lines.get(1))
        .contains("handler", "2", "0.08 ms", "2.5 s")
        .hasSameSizeAs(lines.get(0));
  }
}
