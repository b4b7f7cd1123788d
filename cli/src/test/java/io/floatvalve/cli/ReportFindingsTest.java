package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What the report makes of findings. Each log has ten minutes, and trouble begins after five. */
@Tag("slow")
final class ReportFindingsTest {
  private static final String NO_CAUSE = "the logs do not show it";

  private final Logs logs;

  ReportFindingsTest(@TempDir Path folder) {
    logs = new Logs(folder);
  }

  @ParameterizedTest
  @CsvSource({
    "handlers-idle, behind a few keys, Look for a key",
    "handlers-busy, all handlers were busy, Look for a burst"
  })
  void backlogWithoutACause_getsItFromItsFinding(String code, String cause, String advice)
      throws IOException {
    assertThat(only(logs.output(log("a", ReportFindingsTest::backlog))).cause())
        .isEqualTo(NO_CAUSE);

    String output = logs.output(log("a", ReportFindingsTest::backlog, finding(code, 303, 360)));

    assertThat(only(output).cause()).contains(cause);
    assertThat(output)
        .contains(
            "finding: " + code + " of billing for 57 s in a",
            "What to try for incident 1: " + advice);
    assertThat(logs.page())
        .contains("Findings</summary><ul><li>" + code)
        .containsPattern("<li>" + code + " of billing<svg[^>]*><path d=\"M253 .5H300\"");
  }

  @Test
  void lostConnection_isTheCause_andNotTheBusyHandlersAfterIt() throws IOException {
    String log =
        log(
            "a",
            ReportFindingsTest::standstill,
            finding("not-connected", 301, 360),
            finding("handlers-busy", 362, 460));

    assertThat(only(logs.output(log)).cause()).contains("no connection");
  }

  @ParameterizedTest
  @CsvSource({
    "handlers-busy, 362, 460",
    "handlers-idle, 362, 460",
    "not-connected, 320, 324",
    "not-connected, 60, 400",
    "restricted, 300, 360"
  })
  void findingThatDoesNotFitTheWait_isListed_butIsNoCause(String code, int from, int to)
      throws IOException {
    String output = logs.output(log("a", ReportFindingsTest::standstill, finding(code, from, to)));

    assertThat(only(output).cause()).isEqualTo(NO_CAUSE);
    assertThat(output).contains("finding: " + code);
  }

  @ParameterizedTest
  @ValueSource(ints = {301, 60})
  void fullDeadLetterQueue_isTheCause_alsoIfMessagesWaitedOnlyLater(int from) throws IOException {
    String stuck = finding("failed-messages-stuck", from, 360);

    String output = logs.output(log("a", ReportFindingsTest::standstill, stuck));

    assertThat(only(output).cause()).startsWith("failed messages could not be moved");
    assertThat(output).contains("may be missing, full, or not permitted");
  }

  @Test
  void findingOfAPublisherWithTheSameName_isNoCause() throws IOException {
    String other = finding("not-connected", 300, 325).replace("consumer=", "publisher=");

    String output = logs.output(log("a", ReportFindingsTest::standstill, other));

    assertThat(only(output).cause()).isEqualTo(NO_CAUSE);
    assertThat(output).contains("no incident: not-connected of the publisher billing");
  }

  @Test
  void instancesThatAreGone_areCounted_andAreTheCause() throws IOException {
    String output =
        logs.output(
            log("a", ReportFindingsTest::backlog, finding("handlers-busy", 303, 360)),
            log("b", at -> at < 300 ? calls(at, 5) : ""),
            log("c", at -> at < 300 ? calls(at, 5) : ""));

    assertThat(only(output).measured()).contains("only 1 of 3 instances was running");
    assertThat(only(output).cause()).startsWith("fewer instances");
  }

  @Test
  void burstOfOneKey_getsNoAdviceToRaiseConcurrency() throws IOException {
    IntFunction<String> burst = at -> backlog(at).repeat(at >= 300 && at < 360 ? 3 : 1);
    assertThat(logs.output(log("a", burst))).contains("Raise concurrency");

    assertThat(logs.output(log("a", burst, finding("handlers-idle", 303, 360))))
        .contains("behind a few keys")
        .doesNotContain("Raise concurrency");
  }

  @Test
  void keyThatStillFailsAtTheEnd_isAnIncident() throws IOException {
    String idle = finding("handlers-idle", 310, 600);
    IntFunction<String> failing =
        at -> calls(at, 5) + (at >= 300 && at % 60 == 0 ? line("failed_calls", at, 1, 1) : "");

    assertThat(only(logs.output(log("a", failing, idle))).cause()).contains("behind a few keys");
    assertThat(logs.output(log("a", at -> calls(at, 5), idle))).contains("No incident");
  }

  @Test
  void catchingUpWithoutMeasuredWaits_isNoBurst() throws IOException {
    String busy = finding("handlers-busy", 322, 380);
    IntFunction<String> calls = at -> at >= 300 && at < 320 ? "" : foreignCalls(at, 100);

    assertThat(only(logs.output(log("a", calls, finding("handlers-busy", 360, 420)))).cause())
        .isEqualTo(NO_CAUSE);
    assertThat(only(logs.output(log("a", calls, busy))).cause()).isEqualTo(NO_CAUSE);
    assertThat(only(logs.output(log("a", calls, finding("not-connected", 300, 320), busy))).cause())
        .contains("no connection");
    assertThat(
            only(logs.output(
                    log("a", at -> at < 300 ? calls.apply(at) : ""),
                    log("b", at -> at < 300 ? "" : calls.apply(at), busy)))
                .cause())
        .contains("restarted");
  }

  @ParameterizedTest
  @ValueSource(ints = {300, 345})
  void lostConnectionOfOneInstance_doesNotOutrankAHotKey(int from) throws IOException {
    String output =
        logs.output(
            log("a", ReportFindingsTest::backlog, finding("handlers-idle", 303, 360)),
            log("b", at -> calls(at, 5), finding("not-connected", from, from + 25)));

    assertThat(only(output).cause()).contains("behind a few keys");
  }

  @Test
  void connectionThatIsLostLateInABacklog_isNotItsCause() throws IOException {
    assertThat(
            only(logs.output(
                    log("a", ReportFindingsTest::backlog, finding("not-connected", 345, 370))))
                .cause())
        .isEqualTo(NO_CAUSE);
  }

  @ParameterizedTest
  @CsvSource({"handler-slow, hung", "waiting-for-retry, retry of a failed message"})
  void standstillUntilTheEnd_isAnIncident(String code, String cause) throws IOException {
    String lasting = finding(code, 303, 600);

    assertThat(only(logs.output(log("a", at -> at < 300 ? calls(at, 5) : "", lasting))).cause())
        .contains(cause);
  }

  @ParameterizedTest
  @CsvSource({
    "handler-slow, 303, 100, No incident",
    "handler-slow, 200, 100, for 6.7 min: a call of the handler hung",
    "not-acknowledged, 200, 100, for 6.7 min: a call of the handler hung",
    "handler-slow, 200, 60000, No incident",
    "waiting-for-retry, 580, 100, No incident",
    "waiting-for-retry, 0, 100, for 10 min: messages waited for the retry"
  })
  void stuckMessageThatOthersPass_isAnIncidentIfItLasts(
      String code, int from, int callMillis, String verdict) throws IOException {
    assertThat(logs.output(log("a", at -> foreignCalls(at, callMillis), finding(code, from, 600))))
        .contains(verdict);
  }

  @Test
  void blockedKey_isOneIncident_fromItsFirstFailure_alsoAcrossATakeover() throws IOException {
    String first =
        log(
            "a",
            at -> calls(at, 5) + (at == 100 ? line("failed_calls", at, 1, 2) : ""),
            finding("waiting-for-retry", 132, 300));
    String second =
        log(
            "b",
            at ->
                at == 520 ? calls(at, 395_000) + line("end_to_end", at, 415_000, 1) : calls(at, 5),
            finding("waiting-for-retry", 332, 520));

    String output = logs.output(first, second);

    assertThat(only(output).start()).isEqualTo(START + 100);
    assertThat(output).contains("for 7 min: messages waited for the retry", "up to 6.9 min");
  }

  @Test
  void hungCallThatEnds_isDatedFromItsStart_andNamesItsInstance() throws IOException {
    String hung =
        log(
            "a",
            at -> calls(at, 5) + (at == 550 ? line("handler", at, 450_000, 1) : ""),
            finding("handler-slow", 200, 550));

    ListedIncident incident = only(logs.output(hung, log("b", at -> calls(at, 5))));

    assertThat(incident.start()).isBetween(START + 100, START + 110);
    assertThat(incident.where()).endsWith(", in a");
  }

  @Test
  void failuresOfMostCalls_stayTheCauseOfABlockedKey() throws IOException {
    IntFunction<String> failing =
        at ->
            at >= 300 && at < 400
                ? line("handler", at, 1, 30) + line("failed_calls", at, 1, 30)
                : calls(at, 5);

    assertThat(only(logs.output(log("a", failing, finding("waiting-for-retry", 332, 400)))).cause())
        .contains("the handler failed");
  }

  @Test
  void longWaitOfOneConsumer_makesNoIncidentOfAShortWaitOfAnother() throws IOException {
    IntFunction<String> both =
        at ->
            calls(at, at == 520 ? 415_000 : 5)
                + calls(at, at == 300 ? 1_200 : 5).replace("Tag=billing", "Tag=mail");

    assertThat(only(logs.output(log("a", both))).where()).doesNotContain("mail");
  }

  @Test
  void consumerThatHangsFromItsFirstMessage_isAnIncident() throws IOException {
    String log =
        log(
            "a",
            at -> at == 0 ? line("prefetch", at, 1, 16) : "",
            finding("handler-slow", 30, 600));

    assertThat(logs.output(log)).contains("the handler hung", "0 calls succeeded in this time");
  }

  @Test
  void oneOldMessage_hidesNoEarlierBacklog() throws IOException {
    String later = calls(1_800, 5) + line("transit", 1_800, 7_200_000, 1);

    assertThat(ListedIncident.in(logs.output(log("a", ReportFindingsTest::backlog, later))))
        .hasSize(2);
  }

  @Test
  void outageBesideABlockedKey_staysAnIncidentOfItsOwn() throws IOException {
    IntFunction<String> outage =
        at -> at >= 300 && at < 340 ? line("handler", at, 1, 3) + failures(at, 3) : calls(at, 5);

    assertThat(logs.output(log("a", outage, finding("waiting-for-retry", 100, 600))))
        .contains("2 incidents", "because of an outage", "retry of a failed message");
  }

  @ParameterizedTest
  @CsvSource({"1, No incident", "1000, 1 incident"})
  void lostConnectionOfAPublisher_isAnIncidentOnlyIfItIsInUse(int messages, String verdict)
      throws IOException {
    String lost = finding("not-connected", 300, 340).replace("consumer=", "publisher=");

    assertThat(logs.output(log("a", at -> at == 200 ? line("confirm", at, 1, messages) : "", lost)))
        .contains(verdict);
  }

  @ParameterizedTest
  @CsvSource({"20, No incident", "400, fewer instances"})
  void missingInstance_isAnIncidentOnlyIfTheOthersFallFarBehind(int itsCalls, String text)
      throws IOException {
    String stays = log("a", at -> foreignCalls(at, 100), finding("handlers-busy", 302, 350));
    String leaves = log("b", at -> at < 300 ? line("handler", at, 100, itsCalls) : "");

    assertThat(logs.output(stays, leaves)).contains(text);
  }

  @Test
  void slowConfirmsAtTheEndOfABacklog_doNotHideItsCause() throws IOException {
    String publisher = log("p", at -> line("confirm", at, at >= 350 && at < 380 ? 300 : 5, 200));

    assertThat(
            logs.output(
                publisher,
                log("a", ReportFindingsTest::backlog, finding("handlers-idle", 303, 360))))
        .contains("behind a few keys", "the broker or the network");
  }

  @Test
  void connectionThatIsMissingAtStartup_hasItsCause() throws IOException {
    assertThat(
            only(logs.output(log("a", at -> calls(at, 5), finding("not-connected", -120, 5))))
                .cause())
        .contains("no connection");
  }

  @Test
  void nightWithoutAConnection_doesNotLastTheWholeLog() throws IOException {
    assertThat(
            logs.output(
                log(
                    "a",
                    at -> at < 200 ? calls(at, 5) : "",
                    finding("not-connected", 200, 36_000))))
        .contains("1 incident");
  }

  @Test
  void findingThatEndsYearsAfterItsFileBegan_isDamaged() throws IOException {
    String log =
        logs.file(
            "a.hlog",
            "#[StartTime: "
                + START
                + "]\n"
                + calls(0, 5)
                + finding("not-connected", 10, 100_000_000));

    assertThat(logs.report(log).err()).contains("the finding is damaged");
  }

  @Test
  void backlogThatFillsTheSelectedTime_isStillAnIncident() throws IOException {
    String log = log("a", ReportFindingsTest::backlog, finding("handlers-idle", 303, 360));

    assertThat(only(logs.output(log, "--from=" + (START + 290), "--to=" + (START + 360))).cause())
        .contains("behind a few keys");
  }

  @Test
  void idleInstance_isNotGone() throws IOException {
    String output =
        logs.output(
            log("a", ReportFindingsTest::backlog, finding("handlers-idle", 303, 360)),
            log("b", at -> at < 300 || at > 400 ? calls(at, 5) : ""));

    assertThat(output).contains("behind a few keys").doesNotContain("running");
  }

  @Test
  void busyHandlers_areAnIncident_unlessLatenciesShowThatNothingWaited() throws IOException {
    String busy = finding("handlers-busy", 300, 360);

    assertThat(only(logs.output(log("a", at -> foreignCalls(at, 100), busy))).start())
        .isEqualTo(START + 300);
    assertThat(logs.output(log("a", at -> calls(at, 5), busy)))
        .contains("No incident", "no incident: handlers-busy of billing for 60 s");
  }

  @Test
  void closerLook_keepsTheIncident_andOtherTimesLackIt() throws IOException {
    String log = log("a", at -> foreignCalls(at, 100), finding("handlers-busy", 300, 360));

    assertThat(logs.output(log, "--from=" + (START + 300), "--to=" + (START + 360)))
        .contains("1 incident");
    assertThat(logs.output(log, "--to=" + (START + 200))).doesNotContain("handlers-busy");
  }

  @Test
  void tagOption_selectsTheFindingsToo() throws IOException {
    String log =
        log("a", at -> calls(at, 5), finding("not-connected", 300, 360).replace("billing", "mail"));

    assertThat(logs.output(log)).contains("not-connected of mail");
    assertThat(logs.output(log, "--tag=billing")).doesNotContain("mail");
  }

  @Test
  void shortBursts_regularBursts_andLongJobs_areNoIncidents() throws IOException {
    String busy = finding("handlers-busy", 300, 360);
    for (String log :
        List.of(
            log("short", at -> foreignCalls(at, 100), finding("handlers-busy", 300, 320)),
            log(
                "regular",
                at -> foreignCalls(at, 100),
                finding("handlers-busy", 100, 140),
                busy,
                finding("handlers-busy", 500, 550)),
            log("jobs", at -> foreignCalls(at, 8_000), busy))) {
      assertThat(logs.output(log)).contains("No incident", "no incident: handlers-busy");
    }
  }

  @ParameterizedTest
  @CsvSource({"200, 1 incident", "100, No incident"})
  void busyHandlersWithBreaks_areOneBacklog_unlessTheyHadLessToDoInThem(int calls, String verdict)
      throws IOException {
    String log =
        log(
            "a",
            at -> line("handler", at, 100, at == 320 || at == 350 ? calls : 200),
            finding("handlers-busy", 300, 320),
            finding("handlers-busy", 330, 350),
            finding("handlers-busy", 360, 380));

    assertThat(logs.output(log)).contains(verdict);
  }

  @ParameterizedTest
  @CsvSource({"300, 1 incident", "340, No incident"})
  void lostConnections_areAnIncidentOnlyIfAllInstancesLackThemAtOnce(int from, String verdict)
      throws IOException {
    String first = log("a", at -> calls(at, 5), finding("not-connected", 300, 340));
    String second = log("b", at -> calls(at, 5), finding("not-connected", from, 400));

    assertThat(logs.output(first, second)).contains(verdict);
  }

  @ParameterizedTest
  @CsvSource({"5, more messages arrived", "8000, " + NO_CAUSE})
  void moreCalls_showMoreTraffic_onlyIfTheConsumerKeptUpBefore(int transitMillis, String cause)
      throws IOException {
    IntFunction<String> calls =
        at ->
            at >= 300 && at < 360
                ? (calls(at, transitMillis) + line("prefetch", at, 500 * (at - 290), 1)).repeat(3)
                : calls(at, transitMillis);

    assertThat(only(logs.output(log("a", calls))).cause()).contains(cause);
  }

  @Test
  void findingOfTheWholeLog_isNoIncident_butIsNotedAndDrawn() throws IOException {
    assertThat(logs.output(log("a", at -> foreignCalls(at, 100), finding("handlers-busy", 4, 600))))
        .contains(
            "No incident", "Findings that last the whole log: handlers-busy of billing in a.");
    assertThat(logs.page()).contains("<li>handlers-busy of billing<svg");
  }

  @Test
  void connectionThatIsStillLostAtTheEnd_isAnIncident_alsoAcrossFiles() throws IOException {
    String first =
        log(
            "a",
            at -> at < 300 ? calls(at, 5) : "",
            finding("not-connected", 300, 310).replace("ended", "lasts"));
    String next =
        logs.file(
            "next.hlog",
            "#[Process: a]\n" + finding("not-connected", 300, 390).replace("ended", "lasts"));

    String output = logs.output(next, first);

    assertThat(only(output).cause()).contains("no connection");
    assertThat(output).contains("not-connected of billing for 90 s in a").doesNotContain("running");
  }

  @Test
  void lostConnectionOfOneInstance_isNoIncidentIfAnotherKeepsUp() throws IOException {
    assertThat(
            logs.output(
                log("a", at -> calls(at, 5)),
                log("b", at -> at < 300 ? calls(at, 5) : "", finding("not-connected", 300, 400))))
        .contains("No incident", "not-connected of billing");
  }

  @Test
  void logWithoutLatencies_namesItsFindings() throws IOException {
    assertThat(logs.report(log("a", at -> "", finding("not-connected", 0, 60))).err())
        .contains("no latencies", "not-connected of billing");
  }

  @Test
  void unknownCode_isShownAsText() throws IOException {
    String line = finding("<b>new</b>", 300, 360).replace("]", " more=1]");

    assertThat(logs.output(log("a", ReportFindingsTest::backlog, line)))
        .contains("finding: <b>new</b>", NO_CAUSE);
    assertThat(logs.page()).contains("&lt;b&gt;new").doesNotContain("<b>new");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "began=1699999500 ended=16999",
        "began=NaN ended=1699999560]",
        "began=1699999560 ended=1699999500]",
        "began=169999950 ended=1699999560]"
      })
  void damagedLine_isSkippedWithAWarning(String times) throws IOException {
    String damaged = "#[Finding: not-connected consumer=billing " + times + "\n";

    Run run =
        logs.report(
            log(
                "a",
                ReportFindingsTest::backlog,
                damaged,
                damaged,
                finding("handlers-idle", 303, 360)));

    assertThat(run.code()).isZero();
    assertThat(run.err()).contains("line 182: the finding is damaged", "2 damaged findings");
    assertThat(run.out()).contains("handlers-idle").doesNotContain("not-connected");
  }

  @Test
  void tooManyFindings_leaveTheLongest() throws IOException {
    String many =
        IntStream.range(0, 100_001)
            .mapToObj(i -> finding("restricted", 1_000 + 10 * i, 1_002 + 10 * i))
            .collect(Collectors.joining());

    assertThat(
            logs.output(
                log("a", ReportFindingsTest::backlog, finding("handlers-idle", 303, 360), many)))
        .contains("behind a few keys", "the shortest were left out");
  }

  @Test
  void advice_namesItsIncidents() throws IOException {
    String log =
        log(
            "a",
            at -> foreignCalls(at, 100),
            finding("handlers-busy", 100, 160),
            finding("handlers-idle", 300, 360),
            finding("handlers-busy", 500, 560));

    assertThat(logs.output(log))
        .contains("for incidents 1 and 3: Look for a burst", "for incident 2: Look for a key");
  }

  @Test
  void outage_countsTheFailuresThatShareAnIntervalWithHealthyCalls() throws IOException {
    IntFunction<String> outage =
        at ->
            switch (at) {
              case 300, 340 -> calls(at, 5) + failures(at, 9);
              case 310, 320, 330 -> line("handler", at, 1, 3) + failures(at, 3);
              default -> calls(at, 5);
            };

    assertThat(only(logs.output(log("a", outage))).measured()).startsWith("27 calls reported");
  }

  private static String failures(int at, int count) {
    return line("failed_calls", at, 1, count) + line("outage_failures", at, 1, count);
  }

  /** The wait grows to 30 seconds. */
  private static String backlog(int at) {
    return calls(at, at >= 300 && at < 360 ? 500 * (at - 290) : 5);
  }

  /** Nothing is handled for a minute, and then the wait falls slowly. */
  private static String standstill(int at) {
    return at >= 300 && at < 360 ? "" : calls(at, at >= 360 && at < 460 ? 600 * (460 - at) : 5);
  }

  private static String calls(int at, int transitMillis) {
    return line("transit", at, transitMillis, 200) + foreignCalls(at, 100);
  }

  private static String foreignCalls(int at, int millis) {
    return line("prefetch", at, 1, 200) + line("handler", at, millis, 200);
  }

  private static String line(String stage, int at, int millis, int count) {
    return Logs.line("billing." + stage, (double) (START + at), 10, millis, count);
  }

  private static String finding(String code, int from, int to) {
    return Logs.finding(code, START + from, START + to);
  }

  private String log(String process, IntFunction<String> interval, String... findings)
      throws IOException {
    String intervals =
        IntStream.range(0, 60).mapToObj(i -> interval.apply(10 * i)).collect(Collectors.joining());
    return logs.file(
        process + ".hlog", "#[Process: " + process + "]\n" + intervals + String.join("", findings));
  }

  private static ListedIncident only(String output) {
    List<ListedIncident> incidents = ListedIncident.in(output);
    assertThat(incidents).as(output).hasSize(1);
    return incidents.get(0);
  }
}
