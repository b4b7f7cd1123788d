package io.floatvalve.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.NeedsRabbit;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class LatencyRunTest {
  @Test
  @NeedsRabbit(ownProcess = true)
  void page_showsTheLatenciesOfAllMessages(@TempDir Path folder) {
    assertThat(Main.run("latency", "--rate=200", "--seconds=2", "--out=" + folder)).isZero();

    assertThat(folder).isDirectoryContaining("glob:**/latency-*.hlog");
    assertThat(folder.resolve("report.html"))
        .content(StandardCharsets.UTF_8)
        .contains("200 messages per second", "400 confirmed, 400 handled", "Latency by percentile");
  }
}
