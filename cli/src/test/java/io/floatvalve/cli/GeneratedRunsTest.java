package io.floatvalve.cli;

import static io.floatvalve.cli.DrawnIncident.inLane;
import static io.floatvalve.cli.GeneratedService.DAY;
import static io.floatvalve.cli.Logs.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Reports on generated hours and days. {@code FLOATVALVE_DAYS=100-199} draws other healthy days.
 */
@Tag("slow")
final class GeneratedRunsTest {
  private final Logs logs;
  private final GeneratedService service = new GeneratedService(1);

  GeneratedRunsTest(@TempDir Path folder) {
    logs = new Logs(folder);
    service.seconds = 3_600;
  }

  static LongStream days() {
    String[] ends = System.getenv().getOrDefault("FLOATVALVE_DAYS", "1-4").split("-", 2);
    return LongStream.rangeClosed(Long.parseLong(ends[0]), Long.parseLong(ends[1]));
  }

  @ParameterizedTest
  @MethodSource("days")
  @ValueSource(longs = {231, 351, 364}) // long jobs that end together, or quick first calls
  void healthyDay_hasNoIncident_andNoAdvice(long seed) throws IOException {
    assertThat(logs.output(GeneratedService.healthyDay(seed).writeTo(logs.folder())))
        .containsPattern("No incident in \\d+ h\\.")
        .doesNotContain("What to try");
  }

  @ParameterizedTest
  @MethodSource("days")
  void healthyDayWhoseBacklogsOnlyFindingsShow_hasNoIncident(long seed) throws IOException {
    GeneratedService day = GeneratedService.healthyDay(seed);
    day.logsFindings = true;
    day.hasPublishTime = false;

    assertThat(logs.output(day.writeTo(logs.folder()))).contains("No incident");
  }

  @Test
  void overloadThatOnlyFindingsShow_isListed_butNotTheUsualBursts() throws IOException {
    service.logsFindings = true;
    service.hasPublishTime = false;
    service.callMillis = (instance, second) -> 400;
    service.perSecond = second -> isIncident(second) ? 80 : second % 700 == 500 ? 800 : 5;

    assertThat(onlyIncident().cause()).startsWith("more messages arrived");
  }

  @ParameterizedTest
  @CsvSource({
    "5, true, No incident",
    "5, false, No incident",
    "3, true, 3 incidents",
    "3, false, 3 incidents"
  })
  void burstsInAWeek_areUsualIfEachWorkingDayHasOne(
      int days, boolean hasPublishTime, String verdict) throws IOException {
    service.instances = 1;
    service.seconds = 7 * DAY;
    service.logsFindings = true;
    service.hasPublishTime = hasPublishTime;
    service.perSecond = second -> second < days * DAY && second % DAY == 30_000 ? 2_000 : 0.005;

    assertThat(report()).contains(verdict);
  }

  @Test
  void recoveryFromFailures_isNoSlowdown() throws IOException {
    service.failingShare = (instance, second) -> isIncident(second) ? 1 : 0;

    ListedIncident incident = onlyIncident();

    assertThat(incident.cause()).isEqualTo("the handler failed");
    assertThat(incident.where()).isEqualTo("billing");
    assertThat(incident.length()).matches("6\\d s");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void oneSlowInstanceOfTen_isNamed(boolean namesProcesses) throws IOException {
    service.instances = 10;
    service.namesProcesses = namesProcesses;
    service.perSecond = second -> 20;
    service.callMillis = (instance, second) -> instance == 7 && isIncident(second) ? 300 : 100;

    ListedIncident incident = onlyIncident();

    assertThat(incident.cause()).isEqualTo("the handler became slower");
    assertThat(incident.where()).containsOnlyOnce("pod-").contains("pod-7");
    assertThat(logs.page())
        .containsOnlyOnce("<tr class=\"odd\">")
        .containsPattern("\"odd\"><td>[^<]*pod-7");
  }

  @Test
  void oneFailingInstance_isNamed() throws IOException {
    service.failingShare = (instance, second) -> instance == 1 && isIncident(second) ? 1 : 0;

    assertThat(onlyIncident().where()).isEqualTo("billing, in pod-1 (pid 1)");
  }

  @Test
  void instanceThatIsAlwaysSlow_standsOut() throws IOException {
    service.callMillis = (instance, second) -> instance == 2 ? 500 : 100;

    assertThat(report())
        .contains("but the instances differ", "The instance pod-2 (pid 1) stands out");
  }

  @Test
  void messagesWithoutAPublishTime_haveNoKnownWait() throws IOException {
    service.hasPublishTime = false;
    service.callMillis = (instance, second) -> isIncident(second) ? 2_000 : 100;
    service.perSecond = second -> 10;

    assertThat(onlyIncident().measured()).contains("the wait at the broker is not measured");
  }

  @Test
  void overloadAmongUsualBursts_isTheOnlyIncident() throws IOException {
    service.callMillis = (instance, second) -> 400;
    service.perSecond = second -> isIncident(second) ? 80 : second % 700 == 500 ? 400 : 5;

    assertThat(onlyIncident().cause()).startsWith("more messages arrived");
    assertThat(logs.page()).contains("Waits that recur");
  }

  @Test
  void fiveSlowTimesInAWeek_areAllListed_inMinutes() throws IOException {
    service.instances = 1;
    service.seconds = 7 * DAY;
    service.perSecond = second -> second % DAY < 7_200 ? 2 : 0.001;
    service.callMillis =
        (instance, second) ->
            second > 2 * DAY && Math.abs(second % DAY - 3_900) < 300 ? 8_000 : 100;

    List<ListedIncident> incidents = ListedIncident.in(report());

    assertThat(incidents)
        .hasSize(5)
        .allSatisfy(
            each -> {
              assertThat((each.start() - START) % DAY).isCloseTo(3_600, within(128L));
              assertThat(each.length()).endsWith(" min");
              assertThat(each.measured()).containsPattern("messages waited up to [\\d.]+ min");
            });
    assertThat(logs.page()).doesNotContainPattern("\\d,\\d{3} ms|>\\d+k<");
  }

  @Test
  void handlerThatSlowsDownUnderLoad_isListed() throws IOException {
    service.handlers = 16;
    service.perSecond = second -> second >= 2_300 && second < 2_900 ? 12 : 5;
    service.callMillis = (instance, second) -> second >= 2_300 && second < 2_900 ? 2_500 : 100;

    assertThat(onlyIncident().length()).isEqualTo("10 min");
  }

  @Test
  void hangingCalls_countFromTheirStart() throws IOException {
    service.spread = 0.02;
    service.callMillis = (instance, second) -> isIncident(second) ? 120_000 : 100;

    assertThat(onlyIncident().cause()).isEqualTo("the handler became slower");
  }

  @Test
  void outageAmongSteadyFailures_isTheOnlyIncident() throws IOException {
    service.perSecond = second -> 5;
    service.failingShare = (instance, second) -> isIncident(second) ? 1 : 0.13;

    assertThat(onlyIncident().cause()).isEqualTo("the handler failed");
  }

  @Test
  void gradualRise_isListed() throws IOException {
    service.seconds = 4 * 3_600;
    service.callMillis = (instance, second) -> 100 * Math.pow(20, second / service.seconds);

    assertThat(report()).contains("the handler became slower");
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 200})
  void endOfAQuickMinute_isNoSlowdown(int perSecond) throws IOException {
    service.perSecond = second -> isIncident(second) ? perSecond : 2;
    service.callMillis = (instance, second) -> isIncident(second) ? 5 : 100;

    assertThat(report()).contains("No incident");
  }

  @Test
  void relapseAfterALongRecovery_isListed() throws IOException {
    service.callMillis = (instance, second) -> second < 1_800 || second >= 3_000 ? 1_500 : 100;

    assertThat(ListedIncident.in(report()))
        .anyMatch(each -> Math.abs(each.start() - START - 3_000) <= 15);
  }

  @Test
  void failuresInMostOfTheLog_areListedFromTheirStart() throws IOException {
    service.seconds = 3 * 3_600;
    service.perSecond = second -> 5;
    service.failingShare = (instance, second) -> second >= 2_300 ? 0.25 : 0;

    assertThat(onlyIncident().cause()).isEqualTo("the handler failed");
  }

  @Test
  void standstillDuringAMildSlowdown_isAnIncidentOfItsOwn() throws IOException {
    service.callMillis = (instance, second) -> second > 600 ? 200 : 100;
    service.deliveredAt = second -> second >= 2_300 ? Math.max(second, 2_480) : second;

    assertThat(ListedIncident.in(report()))
        .map(ListedIncident::cause)
        .containsExactly("the handler became slower", "the logs do not show it");
  }

  @Test
  void recurringStandstills_areNotUsual() throws IOException {
    service.perSecond = second -> 5;
    service.deliveredAt = second -> second > 200 ? second + Math.max(0, 25 - second % 240) : second;

    assertThat(report()).contains("14 incidents");
  }

  @Test
  void recurringOutage_isOneRow_butAMuchLongerOneKeepsItsOwn() throws IOException {
    service.seconds = 72 * 60;
    service.perSecond = second -> 5;
    service.failingShare =
        (instance, second) ->
            (second > 170 && second % 180 < 20) || (second >= 1_800 && second < 1_900) ? 1 : 0;

    String output = report();

    assertThat(output)
        .containsPattern(
            "1\\. 22 times from 2023-11-14 22:03:0\\d to 23:09:2\\d UTC, for about 2\\d s each and"
                + " [\\d.]+ min in all: billing\\R cause: the handler failed")
        .contains("23 incidents", "What to try for incidents 1 and 2:");
    assertThat(ListedIncident.in(output))
        .singleElement()
        .matches(it -> it.start() == START + 1_800);
    assertThat(DrawnIncident.in(logs.page(), "widest"))
        .containsExactly(inLane(1, 0, 22), inLane(2, 1, 1));
  }

  private static boolean isIncident(double second) {
    return second >= 2_300 && second < 2_360;
  }

  private ListedIncident onlyIncident() throws IOException {
    String output = report();
    List<ListedIncident> incidents = ListedIncident.in(output);
    assertThat(incidents).as(output).hasSize(1);
    assertThat(incidents.get(0).start() - START).as(output).isCloseTo(2_300, within(15L));
    return incidents.get(0);
  }

  private String report() throws IOException {
    return logs.output(service.writeTo(logs.folder()));
  }
}
