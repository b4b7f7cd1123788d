package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.cli.Main;
import io.floatvalve.compatibility.LogWriter.Contents;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.json.JsonMapper;

/** The current command reports the latency logs of each stored format. */
final class RecordedLogsTest {
  /** What the page says if a log has this series. */
  private static final Map<String, String> TEXTS =
      Map.of(
          "billing.failed_calls", "failed calls",
          "billing.outage_failures", "outage failures",
          "billing.retried_messages", "retried messages",
          "billing.decoding_failures", "billing: decoding failures",
          "unbound.returned_messages", "no queue was bound for the messages");

  @TempDir Path folder;

  static Stream<Path> recordedLogs() throws IOException {
    return Recording.formats()
        .boxed()
        .flatMap(format -> LogStory.allIn(format).map(story -> Recording.logsOf(format, story)));
  }

  @ParameterizedTest
  @MethodSource("recordedLogs")
  void recordedLogs_areReportedWhole(Path logs) throws IOException {
    expectReport(logs);
  }

  @Test
  @NeedsRabbit
  void currentCode_writesTheSeriesOfTheLastFormat(RabbitNode node) throws Exception {
    String format = Integer.toString(Recording.formats().max().orElseThrow());
    String source = "orders-" + UUID.randomUUID();
    Path logs = Files.createDirectory(folder.resolve("logs"));

    LogWriter.main(new String[] {format, "DEFAULT_QUEUE", node.uri(), source, logs.toString()});

    expectReport(logs);
    for (Path log : LogWriter.logsIn(logs)) {
      assertThat(log).content(UTF_8).containsPattern("#\\[Process: \\S+ \\(pid \\d+\\)]");
    }
  }

  private void expectReport(Path logs) throws IOException {
    Contents expected =
        JsonMapper.shared().readValue(logs.resolve(StoryWriter.EXPECTED_FILE), Contents.class);
    Path page = folder.resolve("report.html");
    Path csv = folder.resolve("report.csv");

    assertThat(Main.run(Map.of(), "report", "" + logs, "--out=" + page, "--csv=" + csv)).isZero();

    assertThat(countsIn(csv)).containsAllEntriesOf(expected.counts());
    for (String tag : expected.counts().keySet()) {
      assertThat(page).content(UTF_8).contains(tag.substring(0, tag.indexOf('.')));
      if (TEXTS.containsKey(tag)) {
        assertThat(page).content(UTF_8).contains(TEXTS.get(tag));
      }
    }
    for (String code : expected.findings()) {
      assertThat(page).content(UTF_8).contains("aria-label=\"Findings\"", code);
    }
  }

  /** The columns begin with {@code run,name,stage,row,from,to,messages}. Names can be quoted. */
  private static Map<String, Long> countsIn(Path csv) throws IOException {
    Map<String, Long> counts = new HashMap<>();
    for (String line : Files.readAllLines(csv)) {
      String[] cells = line.replace("\"", "").split(",", -1);
      if (cells[3].equals("total")) {
        counts.put(cells[1] + "." + cells[2], Long.valueOf(cells[6]));
      }
    }
    return counts;
  }
}
