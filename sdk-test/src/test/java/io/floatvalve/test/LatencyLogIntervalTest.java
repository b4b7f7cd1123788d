package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.LatencyLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LatencyLogIntervalTest {
  @Test
  void openLog_writesOnceInEachInterval(@TempDir Path folder) throws IOException {
    long start = System.nanoTime();
    try (var messaging = InMemoryMessaging.create();
        var log = LatencyLog.open(folder, Duration.ofMillis(50));
        var files = Files.list(folder)) {
      Path file = files.findFirst().orElseThrow();
      var orders = messaging.publisher("orders").open();
      log.add("orders", orders::latency);

      eventually()
          .pollInterval(Duration.ofMillis(1))
          .until(
              () -> {
                orders.publish(new byte[1]);
                return Files.readString(file)
                        .lines()
                        .filter(line -> line.startsWith("Tag=orders.publish,"))
                        .count()
                    >= 10;
              });

      assertThat(Duration.ofNanos(System.nanoTime() - start))
          .isGreaterThanOrEqualTo(Duration.ofMillis(500));
    }
  }
}
