package io.floatvalve.benchmarks.fleet;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.benchmarks.broker.Broker;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the arithmetic between the handled messages and the pages. */
final class FleetResultsTest {
  private final FleetCase plan = new FleetCase("case", "").steady(100, 10);

  @Test
  void latency_countsFromThePlannedTimeToTheFirstSuccess() {
    Tally tally = handleAllBut(0);
    tally.handled(7, 20);

    Result result = tally.result(30);

    assertThat(result.p99()).hasToString("0.25");
    assertThat(result.done()).hasToString("10.2");
    assertThat(result.duplicates()).isEqualTo(1);
    assertThat(result.missing()).isZero();
  }

  @Test
  void waitingMessages_markOnlyTheFiguresThatTheyAffect() {
    Result few = handleAllBut(5).result(30);
    Result many = handleAllBut(20).result(30);

    assertThat(few.missing()).isEqualTo(5);
    assertThat(few.p99()).hasToString("0.25");
    assertThat(few.done()).hasToString("> 30.0");
    assertThat(many.p50()).hasToString("0.25");
    assertThat(many.p99()).hasToString("> 29.9");
  }

  @Test
  void goal_comparesTheDefaultWithTheBestFixedPrefetch() {
    assertThat(row(Broker.Kind.RABBIT, 3.0, 9, 2, 4, 8, 8, 0.1).verdict()).isEqualTo("yes");
    assertThat(row(Broker.Kind.RABBIT, 3.1, 1, 2, 4, 8, 8, 9).verdict()).isEqualTo("**no**");
  }

  @Test
  void brokenInstance_isJudgedByItsSlowestMessage() {
    assertThat(brokenRow(9.9).verdict()).isEqualTo("yes");
    assertThat(brokenRow(10.1).verdict()).isEqualTo("**no**");
    assertThat(new FleetTables(List.of(brokenRow(4)), List.of(Setting.DEFAULT)).summary())
        .contains("| `broken-instance` | max | 4.0 |\n", "8.0 × (`broken-instance`)");
  }

  @Test
  void worstCase_isALowerBound_ifAnyRunOfTheSettingWasCutOff() {
    Row finished = row(Broker.Kind.RABBIT, 2, 1, 9, 1, 1, 1, 1);
    Map<Setting, Result> results =
        Map.of(
            Setting.DEFAULT,
            handleAllBut(0).result(30),
            Setting.PREFETCH_4,
            handleAllBut(5).result(30));
    Row cutOff = new Row(FleetCases.ROUND_TRIP, Broker.Kind.RABBIT, results, 0);

    var tables =
        new FleetTables(List.of(finished, cutOff), List.of(Setting.DEFAULT, Setting.PREFETCH_4));

    assertThat(tables.summary())
        .contains(
            "| default | 2.0 × (`slow-instance`) |", "| prefetch 4 | > 9.0 × (`slow-instance`) |");
  }

  @Test
  void pages_getTheWorstCasesAndKeepTheirText(@TempDir Path root) throws Exception {
    Files.createDirectories(root.resolve("docs/images"));
    Path page = root.resolve("docs/benchmarks.md");
    Files.copy(Path.of("../../docs/benchmarks.md"), page);
    Row distant = row(Broker.Kind.RABBIT, 3, 3, 17, 3, 3, 3, 3);

    FleetPages.write(
        root,
        List.of(
            row(Broker.Kind.RABBIT, 1, 1, 0.01, 3, 25, 70, 70),
            row(Broker.Kind.PULSAR, 4, 1, 4, 4, 20, 50, 2),
            new Row(FleetCases.ROUND_TRIP, distant.broker(), distant.results(), 0)));

    assertThat(Files.readString(page))
        .containsOnlyOnce("\n| default |")
        .containsPattern("run fleet -->\n\nVersion: .+\\. Processor: .+, \\d+ cores\\.\n")
        .contains(
            "| default | 2.0 × (`slow-instance`) | 2.0 × (`slow-instance`) |", "## The outbox")
        .contains("| `slow-instance` | p99 | 4.0 | 1.0 | 4.0 | 4.0 | 20.0 | 50.0 | 2.0 |\n");
    assertThat(Files.readString(root.resolve("docs/images/fleet.svg")))
        .contains(">25.0 s<", ">17.0 s<");
  }

  /** One message of the default is late, and none of the peer. */
  private Row brokenRow(double delay) {
    Tally late = handleAllBut(1);
    late.handled(0, delay);
    Map<Setting, Result> results =
        Map.of(Setting.DEFAULT, late.result(30), Setting.PEER, handleAllBut(0).result(30));
    return new Row(
        FleetCases.named("broken-instance").orElseThrow(), Broker.Kind.RABBIT, results, 0);
  }

  private Tally handleAllBut(int waiting) {
    Tally tally = new Tally(plan);
    for (int message = waiting; message < plan.messages; message++) {
      tally.handled(message, message / 100.0 + 0.25);
    }
    return tally;
  }

  /** The seconds are in the order of the settings. */
  private static Row row(Broker.Kind broker, double... seconds) {
    List<Seconds> times = Arrays.stream(seconds).mapToObj(s -> new Seconds(s, false)).toList();
    Map<Setting, Result> results = new EnumMap<>(Setting.class);
    for (Setting setting : Setting.values()) {
      Seconds time = times.get(results.size());
      results.put(setting, new Result(time, time, time, time, 0, 0));
    }
    return new Row(FleetCases.SLOW_INSTANCE, broker, results, 0);
  }
}
