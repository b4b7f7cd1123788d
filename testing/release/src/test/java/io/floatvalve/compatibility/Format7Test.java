package io.floatvalve.compatibility;

import static io.floatvalve.compatibility.FindingsBeforeUpgrade.FINDING;
import static io.floatvalve.compatibility.Programs.CURRENT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.cli.Main;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.file.Path;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The current code reads the findings that 0.4.0 stores in latency logs. */
@Timeout(value = 10, unit = MINUTES)
final class Format7Test {
  private static final String RELEASE = "a23e388e";
  private static final Programs programs = new Programs(RELEASE, FindingsBeforeUpgrade.class);

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {RELEASE, CURRENT})
  @NeedsRabbit
  void findings_areWrittenAlike_andReachTheReport(String writer, RabbitNode node) throws Exception {
    String key = "orders-" + UUID.randomUUID();
    Path page = folder.resolve("report.html");

    programs.run(writer, FindingsBeforeUpgrade.class, folder, node.uri(), key, folder.toString());

    assertThat(FindingsBeforeUpgrade.readLogs(folder))
        .containsPattern(
            "#\\[Finding: " + FINDING + " publisher=unbound began=[\\d.]+ lasts=[\\d.]+]");
    assertThat(Main.run(Map.of(), "report", folder.toString(), "--out=" + page)).isZero();
    assertThat(page).content(UTF_8).contains("aria-label=\"Findings\"", FINDING);
  }
}
