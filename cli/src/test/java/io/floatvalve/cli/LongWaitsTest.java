package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class LongWaitsTest {
  @ParameterizedTest
  @CsvSource({"4200, 70 min, 1 h", "259200, 3 days, 24 h", "2592000, 30 days, 100 days"})
  void waitBeyondAnHour_isReportedInFull(
      int seconds, String wait, String axisLabel, @TempDir Path folder) throws IOException {
    Logs logs = new Logs(folder);
    String before = logs.file("before.hlog", tenMinutes(START - 600, 5));
    String after = logs.file("after.hlog", tenMinutes(START + seconds, 1e3 * seconds));

    assertThat(logs.output(before, after))
        .contains("1 incident", "up to " + wait)
        .containsPattern(" \\d{7,10} billing: transit");
    assertThat(logs.page()).contains(">" + axisLabel + "<");
  }

  private static StringBuilder tenMinutes(long start, double firstMillis) {
    StringBuilder log = new StringBuilder();
    for (int second = 0; second < 600; second += 10) {
      double longest = second == 0 ? firstMillis : 5;
      double time = (double) start + second;
      log.append(line("billing.transit", time, 10, 2, 99, longest, 1));
      log.append(line("billing.handler", time, 10, 1, 100));
      log.append(line("billing.end_to_end", time, 10, 3, 99, longest + 1, 1));
    }
    return log;
  }
}
