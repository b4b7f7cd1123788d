package io.floatvalve.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Scores the report on logs that {@code testing/benchmarks/run incidents} has recorded on real
 * brokers. The expected cause is the one that was injected. {@code FLOATVALVE_RUNS} names another
 * folder of runs.
 */
@Tag("slow")
final class RecordedRunsTest {
  private static final Map<String, String> CAUSES =
      Map.ofEntries(
          Map.entry("the handler became slower", "handler"),
          Map.entry("the handler failed", "failures"),
          Map.entry("no queue was bound", "binding"),
          Map.entry("more messages arrived", "traffic"),
          Map.entry("the broker or the network", "broker"),
          Map.entry("was probably paused", "pause"),
          Map.entry("was probably restarted", "restart"),
          Map.entry("behind a few keys", "keys"),
          Map.entry("fewer instances", "instances"),
          Map.entry("there was no connection", "connection"),
          Map.entry("retry of a failed message", "keys"));

  private final Logs logs;

  RecordedRunsTest(@TempDir Path folder) {
    logs = new Logs(folder);
  }

  static List<Path> runs() throws IOException {
    try (Stream<Path> runs =
        Files.list(
            Path.of(System.getenv().getOrDefault("FLOATVALVE_RUNS", "src/test/incidents")))) {
      return runs.sorted().toList();
    }
  }

  /** Each run was logged with two intervals, but only the longer one with its findings. */
  static Stream<Path> folders() throws IOException {
    List<Path> folders = new ArrayList<>();
    for (Path run : runs()) {
      folders.add(run.resolve("10s"));
      if (!truth(run).containsKey("needsFindings")) {
        folders.add(run.resolve("1s"));
      }
    }
    return folders.stream().filter(Files::exists);
  }

  static List<Path> runsWithPublishTimes() throws IOException {
    List<Path> runs = new ArrayList<>();
    for (Path run : runs()) {
      if (!truth(run).containsKey("foreignProducer")) {
        runs.add(run);
      }
    }
    return runs;
  }

  @ParameterizedTest
  @MethodSource("folders")
  void report_listsTheInjectedIncident_andNoOther(Path folder) throws IOException {
    Properties truth = truth(folder.getParent());
    String cause = truth.getProperty("cause");
    String output = logs.output(folder.toString());

    if (cause.equals("none")) {
      assertThat(output).contains("No incident").doesNotContain(", but", "What to try");
      return;
    }
    List<ListedIncident> incidents = ListedIncident.in(output);
    assertThat(incidents).as(output).hasSize(1);
    assertThat(causes(output)).as(output).containsExactly(cause);
    if (truth.containsKey("instance")) {
      assertThat(incidents.get(0).where())
          .containsOnlyOnce("(pid ")
          .contains("(pid " + truth.getProperty("instance") + ")");
    } else if (!cause.equals("pause")) {
      assertThat(incidents.get(0).where()).doesNotContain(", in ");
    }
    assertThat(incidents.get(0).start())
        .as(output)
        .isCloseTo(Long.parseLong(truth.getProperty("from")), within(15L));
  }

  /** Only confirms tell trouble of the broker from a consumer that did not ask for messages. */
  @ParameterizedTest
  @MethodSource("folders")
  void logOfTheConsumerAlone_givesNoWrongCause(Path folder) throws IOException {
    String cause = truth(folder.getParent()).getProperty("cause");
    String output = logs.output("--tag=billing", folder.toString());

    assertThat(causes(output))
        .as(output)
        .isEqualTo(cause.matches("none|broker|binding") ? List.of() : List.of(cause));
  }

  /** In trouble of the broker, messages wait in the send queue, which only publish includes. */
  @ParameterizedTest
  @MethodSource("runsWithPublishTimes")
  void p99AndMaximum_agreeWithTheTimestampsOfTheApplication(Path run) throws IOException {
    Properties truth = truth(run);
    String tag =
        truth.getProperty("cause").equals("broker") ? "orders.publish" : "billing.end_to_end";
    Path csv = logs.folder().resolve("numbers.csv");
    logs.output("--tag=" + tag, "--csv=" + csv, run.resolve("10s").toString());
    List<String> cells = List.of(Files.readAllLines(csv).get(1).split(","));

    Map.of(".p99", 9, ".max", 11)
        .forEach(
            (figure, column) -> {
              double expected = Double.parseDouble(truth.getProperty(tag + figure));
              assertThat(Double.parseDouble(cells.get(column)))
                  .as(tag + figure)
                  .isCloseTo(expected, within(0.05 * expected));
            });
  }

  private static List<String> causes(String text) {
    return CAUSES.keySet().stream().filter(text::contains).map(CAUSES::get).toList();
  }

  private static Properties truth(Path run) throws IOException {
    Properties truth = new Properties();
    truth.load(new StringReader(Files.readString(run.resolve("truth.properties"))));
    return truth;
  }
}
