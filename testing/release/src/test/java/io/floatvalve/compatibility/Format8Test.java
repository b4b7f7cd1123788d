package io.floatvalve.compatibility;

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

/** The current code reads the decoding failures that 0.5.0 stores in latency logs. */
@Timeout(value = 10, unit = MINUTES)
final class Format8Test {
  private static final String RELEASE = "94c0f5d1";
  private static final Programs programs = new Programs(RELEASE, UndecodableBeforeUpgrade.class);

  @TempDir Path folder;

  @ParameterizedTest
  @ValueSource(strings = {RELEASE, CURRENT})
  @NeedsRabbit
  void decodingFailures_areWrittenAlike_andReachTheReport(String writer, RabbitNode node)
      throws Exception {
    String queue = "orders-" + UUID.randomUUID();
    Path page = folder.resolve("report.html");

    programs.run(
        writer, UndecodableBeforeUpgrade.class, folder, node.uri(), queue, folder.toString());

    assertThat(AfterUpgrade.countLatencies(folder))
        .containsEntry("billing.decoding_failures", (long) Orders.COUNT);
    assertThat(Main.run(Map.of(), "report", folder.toString(), "--out=" + page)).isZero();
    assertThat(page).content(UTF_8).contains("billing: decoding failures");
  }
}
