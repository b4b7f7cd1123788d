package io.floatvalve.cli;

import static io.floatvalve.cli.DrawnIncident.inLane;
import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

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
import org.junit.jupiter.params.provider.ValueSource;

/** The report of a service with several consumers has one incident for each fault. */
@Tag("slow")
final class SeveralConsumersTest {
  /**
   * The logs of two instances of a Spring Boot service with three listeners, on RabbitMQ 4.2 and
   * PostgreSQL 15. The table of billing and shipping was locked at 08:33:15 for 22 s, the database
   * was stopped at 08:34:10 for 25 s, emails received 300 messages in XML from 08:35:05, and the
   * broker was killed at 08:35:45.
   */
  private static final String FOUR_FAULTS = "src/test/four-faults";

  private static final String FAILED = "the handler failed";
  private static final String OUTAGE = "the handler failed because of an outage";
  private static final String SLOWER = "the handler became slower";
  private static final String UNDECODABLE = "messages could not be decoded";

  private final Logs logs;

  SeveralConsumersTest(@TempDir Path folder) {
    logs = new Logs(folder);
  }

  @Test
  void fourFaultsOfARealService_areFourIncidents() {
    List<ListedIncident> incidents = ListedIncident.in(logs.output(FOUR_FAULTS));

    assertThat(incidents)
        .extracting(ListedIncident::where, ListedIncident::cause)
        .containsExactly(
            tuple("billing, shipping", SLOWER),
            tuple("billing, emails, shipping", OUTAGE),
            tuple("emails", UNDECODABLE),
            tuple(
                "billing, emails, shipping",
                "there was no connection to the broker, or to the queue or topic"));
    assertThat(incidents.get(2).measured()).isEqualTo("300 of 904 deliveries could not be decoded");
  }

  @Test
  void terminal_hasTheVerdictBeforeAndAfterALongTable() {
    assertThat(logs.output(FOUR_FAULTS))
        .startsWith("4 incidents")
        .containsSubsequence("p99 ms", "billing: transit", "4 incidents", "The results are in");
  }

  @Test
  void page_hasTheChartBeforeTheIncidents_andFoldsTheirFindings() throws IOException {
    logs.output(FOUR_FAULTS);

    assertThat(logs.page())
        .containsSubsequence(
            "4 incidents",
            "Messages per second",
            OUTAGE,
            "<details><summary>Findings</summary><ul><li>backing-off of billing, emails, shipping for up to 20 s in all instances");
  }

  @Test
  void outageOfEightConsumers_isOneIncident_withAllNamesAndTheSum() throws IOException {
    assertThat(
            incidents(i -> repeat(8, n -> calls("<q" + n + ">", i, i / 6 == 5, "outage_failures"))))
        .containsExactly(
            new ListedIncident(
                START + 300,
                "60 s",
                "<q0>, <q1>, <q2>, <q3>, <q4>, <q5>, <q6>, <q7>",
                "2,400 calls reported an outage (backOffOn), so the consumers backed off",
                OUTAGE));
    assertThat(logs.page()).contains("&lt;q7&gt;").doesNotContain("<q");
  }

  /** The same faults, for one listener whose pool waits 30 s, so that only 3 calls fail. */
  @Test
  void callsThatWaitForAConnection_belongToTheOutage() {
    assertThat(ListedIncident.in(logs.output("src/test/waiting-pool")))
        .extracting(ListedIncident::cause)
        .containsExactly(SLOWER, OUTAGE);
  }

  @Test
  void slowCallsThatOutlastAnOutage_stayApart() throws IOException {
    List<ListedIncident> incidents =
        incidents(
            i ->
                calls("a", i, i / 3 == 10, "outage_failures")
                    + (i >= 33 && i <= 50 ? series("a.handler", i, 25_000, 16) : ""));

    assertThat(incidents).extracting(ListedIncident::cause).containsExactly(OUTAGE, SLOWER);
  }

  @Test
  void failedCalls_areSummed() throws IOException {
    assertThat(incidents(i -> repeat(2, n -> calls("q" + n, i, i / 6 == 5))))
        .extracting(ListedIncident::measured)
        .containsExactly("600 of 1,200 calls failed");
  }

  @Test
  void unconfirmedMessages_areSummed() throws IOException {
    assertThat(
            incidents(
                i ->
                    repeat(
                        2,
                        n ->
                            series(
                                "p" + n + (i == 30 ? ".unconfirmed_messages" : ".publish"),
                                i,
                                2,
                                100))))
        .extracting(ListedIncident::measured)
        .containsExactly("200 messages of p0, p1 were not confirmed");
  }

  @Test
  void differentFaultsInTheSameMinute_stayApart_andEachBandHasItsNumber() throws IOException {
    List<ListedIncident> incidents =
        incidents(
            i ->
                calls("a", i, i / 6 == 5, "outage_failures")
                    + calls("b", i, i / 6 == 5)
                    + calls("c", i, i / 6 == 5, "decoding_failures")
                    + series("d.handler", i, i / 6 == 5 ? 400 : 5, 100));

    assertThat(incidents)
        .extracting(ListedIncident::cause)
        .containsExactlyInAnyOrder(OUTAGE, FAILED, UNDECODABLE, SLOWER);
    assertThat(DrawnIncident.in(logs.page(), "narrow"))
        .containsExactly(inLane(1, 0, 1), inLane(2, 1, 1), inLane(3, 2, 1), inLane(4, 3, 1));
  }

  @Test
  void sameCauseOneAfterTheOther_staysApart_andBarsThatWouldTouchGetTwoLanes() throws IOException {
    assertThat(incidents(i -> calls("a", i, i == 30) + calls("b", i, i == 31))).hasSize(2);
    assertThat(DrawnIncident.in(logs.page(), "narrow"))
        .containsExactly(inLane(1, 0, 1), inLane(2, 1, 1));
  }

  @Test
  void incidentsAtDifferentTimes_shareALane() throws IOException {
    incidents(i -> calls("a", i, i / 6 == 2) + calls("b", i, i / 6 == 7));

    assertThat(DrawnIncident.in(logs.page(), "narrow"))
        .containsExactly(inLane(1, 0, 1), inLane(2, 0, 1));
  }

  @Test
  void overlappingIncidents_haveOneShade_andTheirLanesEndAboveThePlot() throws IOException {
    incidents(
        i ->
            calls("a", i, i >= 20 && i < 30, "outage_failures")
                + calls("b", i, i >= 25 && i < 35)
                + calls("c", i, i >= 28 && i < 40, "decoding_failures"));

    // The plot begins at a height of 28, and three lanes take 46.
    assertThat(DrawnIncident.drawing(logs.page(), "wide"))
        .contains("viewBox=\"0 -32 520 292\"", "translate(0 -18)")
        .containsOnlyOnce("class=\"band\"")
        .contains("class=\"band\" d=\"M201 28H347v194H201z\"");
  }

  @Test
  void sameCauseInDifferentInstances_staysApart() throws IOException {
    String one =
        logs.file("1.hlog", repeat(60, i -> calls("a", i, i / 6 == 5) + calls("b", i, false)));
    String two =
        logs.file("2.hlog", repeat(60, i -> calls("a", i, false) + calls("b", i, i / 6 == 5)));

    assertThat(ListedIncident.in(logs.output(one, two)))
        .extracting(ListedIncident::where)
        .containsExactly("a, in " + one, "b, in " + two);
  }

  @Test
  void undecodableMessagesRightAfterFailedCalls_areCountedApart() throws IOException {
    assertThat(
            incidents(
                i -> i < 33 ? calls("a", i, i >= 30) : calls("a", i, i < 36, "decoding_failures")))
        .extracting(ListedIncident::measured)
        .containsExactly("150 of 300 calls failed", "150 of 300 deliveries could not be decoded");
  }

  /**
   * The logs are those of an ordered consumer without dead letters, and of a codec that fails after
   * 1 s.
   */
  @ParameterizedTest
  @ValueSource(strings = {"blocked-keys", "slow-codec"})
  void backlogBehindUndecodableMessages_isTheSameIncident(String log) {
    assertThat(ListedIncident.in(logs.output("src/test/undecodable/" + log + ".hlog.gz")))
        .extracting(ListedIncident::cause)
        .containsExactly(UNDECODABLE);
  }

  @Test
  void slowHandlerBesideUndecodableMessages_staysApart() {
    assertThat(ListedIncident.in(logs.output("src/test/undecodable/slow-handler.hlog.gz")))
        .extracting(ListedIncident::cause)
        .containsExactly("a call of the handler hung, or took much longer than usual", UNDECODABLE);
  }

  @Test
  void overloadBesideAFewUndecodableMessages_staysApart() {
    assertThat(ListedIncident.in(logs.output("src/test/undecodable/overload.hlog.gz")))
        .extracting(ListedIncident::cause)
        .containsExactlyInAnyOrder(
            "more messages arrived than the consumer could handle", UNDECODABLE);
  }

  private List<ListedIncident> incidents(IntFunction<String> interval) throws IOException {
    return ListedIncident.in(logs.output(logs.file("a.hlog", repeat(60, interval))));
  }

  /** Returns 100 calls, of which half may fail. */
  private static String calls(String consumer, int interval, boolean fail, String... subsets) {
    String failures =
        series(consumer + ".failed_calls", interval, 5, 50)
            + repeat(subsets.length, n -> series(consumer + "." + subsets[n], interval, 5, 50));
    return series(consumer + ".handler", interval, 5, 100) + (fail ? failures : "");
  }

  private static String series(String tag, int interval, double millis, int count) {
    return line(tag, START + 10.0 * interval, 10, millis, count);
  }

  private static String repeat(int times, IntFunction<String> text) {
    return IntStream.range(0, times).mapToObj(text).collect(Collectors.joining());
  }
}
