package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the report makes of an outbox. Each log has ten minutes, and trouble begins after five. */
final class ReportOutboxTest {
  private final Logs logs;

  ReportOutboxTest(@TempDir Path folder) {
    logs = new Logs(folder);
  }

  @ParameterizedTest
  @CsvSource({
    "outbox-database, 301, could not use its database, connection pool",
    "outbox-failing, 301, could not be published, the column error",
    "outbox-behind, 333, had a backlog, a large import"
  })
  void stuckOutbox_isTheCause_andNotTheBroker(String code, int from, String cause, String advice)
      throws IOException {
    String output = report(at -> standstill(at, 60), finding(code, from, 364));

    assertThat(only(output).cause()).contains(cause);
    assertThat(only(output).measured()).contains("waited up to").doesNotContain("at the end");
    assertThat(output).contains(advice, "finding: " + code + " of the publisher orders");
  }

  @ParameterizedTest
  @CsvSource({
    "outbox-database, 300, could not use its database",
    "outbox-behind, 333, had a backlog",
    "outbox-not-relayed, 333, another broker"
  })
  void outboxThatIsStillStuckAtTheEnd_isAnIncident(String code, int from, String cause)
      throws IOException {
    ListedIncident incident =
        only(report(at -> at < 300 ? relayed(at, 250) : "", finding(code, from, 600)));

    assertThat(incident.cause()).contains(cause);
    assertThat(incident.start()).isBetween(START + 300, START + 305);
    assertThat(incident.measured()).contains("it still lasted at the end");
  }

  @Test
  void rowThatFailsForTheWholeLog_isAnIncident() throws IOException {
    String output = report(at -> relayed(at, 250), finding("outbox-failing", 0, 600));

    assertThat(only(output).cause()).startsWith("rows of the outbox could not be published");
  }

  @Test
  void returnedRows_getNoAdviceToPublishThemAgain() throws IOException {
    IntFunction<String> returned =
        at ->
            relayed(at, 250)
                + (at == 300
                    ? line("unconfirmed_messages", at, 900) + line("returned_messages", at, 900)
                    : "");

    String output = report(returned, finding("outbox-failing", 305, 312));

    assertThat(only(output).cause()).startsWith("rows of the outbox could not be published");
    assertThat(output).doesNotContain("publish the returned messages again");
  }

  @ParameterizedTest
  @CsvSource({"not-connected, no connection", "outbox-database, could not use its database"})
  void backlogAfterOtherTrouble_hasThatCause(String code, String cause) throws IOException {
    String output =
        report(
            at -> standstill(at, 60), finding(code, 301, 360), finding("outbox-behind", 333, 368));

    assertThat(only(output).cause()).contains(cause);
  }

  @Test
  void backlogOfAQuietRelayWithoutAConnection_hasThatCause() throws IOException {
    String output =
        report(
            at -> at == 0 ? Logs.line("orders.confirm", (double) START, 10, 2, 1) : "",
            finding("not-connected", 500, 600),
            finding("outbox-behind", 533, 600));

    assertThat(only(output).cause()).contains("no connection");
  }

  @Test
  void takeover_isNotBlamedOnTheBroker() throws IOException {
    assertThat(only(report(at -> standstill(at, 20))).cause()).contains("the broker");

    String output = report(at -> standstill(at, 20), finding("outbox-waited", 321, 325));

    assertThat(only(output).cause()).isEqualTo("the logs do not show it");
    assertThat(output).contains("the wait was in the outbox", "another instance takes over");
  }

  @Test
  void pollsAndAShortFailure_areNoIncident() throws IOException {
    assertThat(
            report(at -> relayed(at, at % 70 == 0 ? 250 : 5), finding("outbox-failing", 300, 306)))
        .contains("No incident");
  }

  /** Nothing is relayed for this long, and then the oldest row has waited for all that time. */
  private static String standstill(int at, int seconds) {
    return at >= 300 && at < 300 + seconds
        ? ""
        : relayed(at, at == 300 + seconds ? 1_000 * seconds : 250);
  }

  private static String relayed(int at, int publishMillis) {
    return line("publish", at, publishMillis) + line("send_queue", at, 1) + line("confirm", at, 2);
  }

  private static String line(String stage, int at, int millis) {
    return Logs.line("orders." + stage, (double) (START + at), 10, millis, 200);
  }

  private static String finding(String code, int from, int to) {
    return Logs.finding(code, START + from, START + to)
        .replace("consumer=billing", "publisher=orders");
  }

  private String report(IntFunction<String> interval, String... findings) throws IOException {
    String intervals =
        IntStream.range(0, 60).mapToObj(i -> interval.apply(10 * i)).collect(Collectors.joining());
    return logs.output(
        logs.file("a.hlog", "#[Process: a]\n" + intervals + String.join("", findings)));
  }

  private static ListedIncident only(String output) {
    List<ListedIncident> incidents = ListedIncident.in(output);
    assertThat(incidents).as(output).hasSize(1);
    return incidents.get(0);
  }
}
