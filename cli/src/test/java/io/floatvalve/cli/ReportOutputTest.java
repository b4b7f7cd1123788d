package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The incidents, the values under the pointer and the CSV of {@code floatvalve report}. */
@Tag("slow")
final class ReportOutputTest {
  private static final String BROKER = "the broker or the network was slow or unavailable";
  private static final String HANDLER = "the handler became slower";

  private final Path csv;
  private final Logs logs;

  ReportOutputTest(@TempDir Path folder) {
    csv = folder.resolve("numbers.csv");
    logs = new Logs(folder);
  }

  @Test
  void stallOfTheBroker_isNotAttributedToTheSendQueue() throws IOException {
    String output =
        logs.output(tenMinutes(i -> i == 30 ? publisher(i, 5000, 5000) : publisher(i, 1, 2)));

    assertThat(output)
        .contains(
            "1. 2023-11-14 22:04:54 UTC, for 15 s: orders",
            "the slowest confirms took about 5 s; messages waited up to 5 s",
            BROKER,
            "What to try for incident 1: Look at the broker")
        .doesNotContain("rate limit");
    assertThat(logs.page()).containsSubsequence(BROKER, "<table>");
  }

  @Test
  void sendQueueBehindSeveralSlowConfirms_isAttributedToTheBroker() throws IOException {
    String output =
        logs.output(tenMinutes(i -> i / 4 == 5 ? publisher(i, 5000, 1500) : publisher(i, 1, 2)));

    assertThat(causes(output)).containsExactly(BROKER);
    assertThat(output).contains("the slowest confirms took about 1.5 s");
  }

  @Test
  void rateLimit_isNotAttributedToAStallAtAnotherTime() throws IOException {
    String output =
        logs.output(tenMinutes(i -> publisher(i, i / 4 == 3 ? 8000 : 1, i == 30 ? 4500 : 2)));

    assertThat(output)
        .contains("the stage send queue was slow", "a rate limit")
        .doesNotContain(BROKER);
  }

  @Test
  void outageWithoutConfirms_isNotAttributedToTheSendQueue() throws IOException {
    assertThat(
            logs.output(
                tenMinutes(i -> i >= 27 && i < 30 ? "" : publisher(i, i == 30 ? 30_000 : 1, 2))))
        .contains(BROKER, "nothing was confirmed for 30 s");
  }

  @Test
  void burstAfterAnIdleTime_isNoOutage() throws IOException {
    assertThat(
            logs.output(
                tenMinutes(i -> i >= 27 && i < 30 ? "" : publisher(i, i == 30 ? 10_000 : 1, 2))))
        .contains("the stage send queue was slow", "a rate limit")
        .doesNotContain(BROKER);
  }

  @Test
  void consumerThatIsStillStuck_isNamed() throws IOException {
    assertThat(logs.output(tenMinutes(i -> publisher(i, 1, 2) + (i < 48 ? consumer(i, 2, 1) : ""))))
        .contains("no latencies of billing from 2023-11-14 22:08:00 to 22:10:00 UTC");
  }

  @Test
  void backlogBehindABusyHandler_isNotAttributedToTheBroker() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    publisher(i, 1, 2)
                        + (i >= 40 ? consumer(i, 1000.0 * (i - 35), 200) : consumer(i, 2, 1))));

    assertThat(output)
        .contains(
            "1 incident",
            HANDLER,
            "a call took 200 ms on average, instead of 1.00 ms; messages waited up to 24 s",
            "raise concurrency")
        .doesNotContain("Look at the broker", BROKER);
  }

  /** The backlog grows for 40 seconds, and its last messages wait until the handler is quick. */
  private static String incident(int interval) {
    boolean slow = interval >= 20 && interval < 24;
    double transit =
        interval >= 20 && interval <= 24 ? Math.min(9000 * (interval - 19), 37_000) : 2;
    return consumer(interval, transit, slow ? 400 : 5);
  }

  private static List<String> causes(String output) {
    return ListedIncident.in(output).stream().map(ListedIncident::cause).toList();
  }

  @Test
  void slowerHandler_isListed_andMarkedOnEveryTimeAxis() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    publisher(i, 1, 2)
                        + consumer(i, 2, 1).replace("billing", "audit")
                        + incident(i)));

    assertThat(ListedIncident.in(output))
        .containsExactly(
            new ListedIncident(
                START + 200,
                "40 s",
                "billing",
                "a call took 400 ms on average, instead of 5.00 ms; messages waited up to 37 s",
                HANDLER));
    assertThat(output).doesNotContain("Look at the broker");
    List<String> figures = List.of(logs.page().split("<figcaption>", -1));
    assertThat(figures.get(1))
        .startsWith("Messages per second<")
        .contains("published: 10.0 messages/s\nhandled: 20.0 messages/s\nfailed: 0 messages/s");
    assertThat(figures)
        .filteredOn(each -> each.contains(">UTC<"))
        .hasSize(15)
        .allMatch(each -> each.contains("class=\"band\""));
  }

  @Test
  void returnedMessages_areListed_withoutAdviceAboutTheHandler() throws IOException {
    IntFunction<String> returned =
        i ->
            line("orders.unconfirmed_messages", START + 10.0 * i, 10, 2, 100)
                + line("orders.returned_messages", START + 10.0 * i, 10, 2, 100);

    String output =
        logs.output(
            tenMinutes(
                i -> i / 6 == 5 ? returned.apply(i) : publisher(i, 1, 2) + consumer(i, 2, 200)));

    assertThat(ListedIncident.in(output))
        .containsExactly(
            new ListedIncident(
                START + 300,
                "60 s",
                "orders",
                "600 of 600 messages were returned",
                "no queue was bound for the messages"));
    assertThat(output).containsOnlyOnce("What to try").contains("bindings");
  }

  @Test
  void nameOfAProcess_staysText() throws IOException {
    String slow =
        IntStream.range(0, 60).mapToObj(ReportOutputTest::incident).collect(Collectors.joining());

    String output =
        logs.output(
            tenMinutes(i -> consumer(i, 2, 5)),
            logs.file("b.hlog", "#[Process: <img src=x>\033c]\n" + slow));

    assertThat(output).contains("in <img src=x>\\u001bc");
    assertThat(logs.page()).contains("&lt;img src=x&gt;").doesNotContain("<img");
  }

  @Test
  void slowerHandlerWithoutABacklog_isListed() throws IOException {
    assertThat(causes(logs.output(tenMinutes(i -> consumer(i, 2, i / 4 == 5 ? 400 : 5)))))
        .containsExactly(HANDLER);
  }

  @Test
  void incidents_areInTheOrderOfTime_andTheVerdictHasTheLongest() throws IOException {
    String output =
        logs.output(
            tenMinutes(i -> incident(i) + (i == 50 ? publisher(i, 9e4, 9e4) : publisher(i, 1, 2))));

    assertThat(causes(output)).containsExactly(HANDLER, BROKER);
    assertThat(output).contains("2 incidents in 10 min. The longest affected orders for 1.7 min");
  }

  @Test
  void handlerThatWaitsForConfirms_isNotNamedAsTheCause() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    incident(i)
                        + line("orders.confirm", START + 10.0 * i, 10, i / 4 == 5 ? 395 : 2, 100)));

    assertThat(causes(output)).containsExactly(BROKER);
    assertThat(output).doesNotContain("concurrency");
  }

  @Test
  void singleSlowConfirms_doNotExplainASlowerHandler() throws IOException {
    String output =
        logs.output(tenMinutes(i -> incident(i) + publisher(i, 1, i / 4 == 5 ? 395 : 2)));

    assertThat(causes(output)).containsExactly(HANDLER);
  }

  @Test
  void retryDelayInTheLogOfAnEarlierRelease_isAStall() throws IOException {
    String retries = line("billing.prefetch", START + 300, 10, 60_000, 400);

    assertThat(
            logs.output(
                tenMinutes(
                    i -> publisher(i, 1, 60) + consumer(i, 2, 1) + (i == 30 ? retries : ""))))
        .contains("the stage prefetch was slow; messages waited up to 60 s", "Look for retries")
        .doesNotContain("No incident", "disk");
  }

  @ParameterizedTest
  @CsvSource({"0, 2000, false", "0, 9000, true", "5, 2000, false", "5, 6000, true"})
  void shortWait_isNoIncident(int interval, int millis, boolean isStall) throws IOException {
    String output = logs.output(tenMinutes(i -> consumer(i, i == interval ? millis : 2, 1)));

    assertThat(output.contains("1 incident")).as(output).isEqualTo(isStall);
  }

  @Test
  void outageThatHasNotEnded_isNamed() throws IOException {
    IntFunction<String> probes =
        i ->
            Stream.of("handler", "failed_calls", "outage_failures")
                .map(tag -> line("billing." + tag, START + 10.0 * i, 10, 1, 2))
                .collect(Collectors.joining());

    assertThat(logs.output(tenMinutes(i -> i < 50 ? consumer(i, 2, 1) : probes.apply(i))))
        .contains(
            "1. 2023-11-14 22:08:20 UTC, for 1.7 min: billing",
            "20 calls reported an outage",
            "the handler failed");
  }

  @Test
  void dayOfUnevenCalls_hasNoSlowerHandler() throws IOException {
    Random random = new Random(1);
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < 1440; i++) {
      long slow = random.doubles(100).filter(chance -> chance < 0.05).count();
      text.append(
          line("billing.handler", START + 60.0 * i, 60, 20, 100.0 - slow, 900, (double) slow));
    }

    assertThat(logs.output(logs.file("a.hlog", text))).doesNotContain("became slower");
  }

  @Test
  void slowCallsAfterAStart_areNoSlowerHandler() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    line(
                        "billing.handler",
                        START + 10.0 * i,
                        10,
                        i % 30 == 0 ? 400 : 5,
                        i == 30 ? 5 : 100)));

    assertThat(output).doesNotContain("became slower");
  }

  @Test
  void timeWithinAnIncident_isCalledSlow() throws IOException {
    assertThat(logs.output(tenMinutes(i -> consumer(i, 9000, 200))))
        .contains("messages of billing waited long for most of this time, up to 9 s");
  }

  @Test
  void healthyTime_getsNoAdvice() throws IOException {
    assertThat(logs.output(tenMinutes(i -> publisher(i, 1, 2) + consumer(i, 2, 1))))
        .contains("No incident")
        .doesNotContain("What to try");
  }

  @Test
  void backlogWithAnIdleHandler_isNotAttributedToIt() throws IOException {
    assertThat(logs.output(tenMinutes(i -> consumer(i, i == 30 ? 9000 : 2, 1))))
        .contains("the stage transit was slow", "a consumer that was paused")
        .doesNotContain("concurrency", "calls of the handler");
  }

  @Test
  void eachSlowTimeOfAHandler_isListed() throws IOException {
    assertThat(logs.output(tenMinutes(i -> consumer(i, 2, i % 20 == 10 ? 100.0 * (i + 10) : 1))))
        .contains(
            "3 incidents",
            "2. 2023-11-14 22:04:56 UTC",
            "3. 2023-11-14 22:08:15 UTC",
            "Look at what the handler waits for");
  }

  @Test
  void stallInAWeek_isFoundWithinMinutes() throws IOException {
    StringBuilder text = new StringBuilder();
    for (int hour = 7 * 24; hour >= 0; hour--) {
      text.append(line("a.transit", START + 3600.0 * hour, 10, hour == 100 ? 30_000 : 1, 1));
    }

    assertThat(logs.output(logs.file("a.hlog", text)))
        .contains("1. 2023-11-19 01:58:57 UTC", "times can be off by 2.1 min");
  }

  @Test
  void plannedTime_leads() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    line("consumer.end_to_end", START + 10.0 * i, 10, 19, 100)
                        + line("planned.end_to_end", START + 10.0 * i, 10, 800, 100)));

    assertThat(output).containsSubsequence("planned: end to end", "consumer: end to end");
    assertThat(logs.page()).containsSubsequence("<h2>planned", "<b>800 ms", "<h2>consumer");
  }

  @Test
  void chart_hasItsValuesForThePointer() throws IOException {
    logs.output(
        logs.file("a.hlog", line("a.handler", START, 10, 2, 995, 30, 5)),
        "--compare",
        logs.file("b.hlog", line("a.handler", START - 500, 10, 7, 20)));

    assertThat(logs.page())
        .contains(
            "22:00:00 to 22:00:10 UTC\nmax: 30.0 ms\np99: 2.01 ms\np50: 2.01 ms\nmax (baseline): 7.00 ms",
            "p99.9\nhandler: 30.0 ms\"",
            "UTC\nhandler: 100 messages/s\nhandler (baseline): 2.00 messages/s");
  }

  @Test
  void manyTags_keepThePageBelow2Megabytes() throws IOException {
    String minute = publisher(0, 1, 2) + consumer(0, 2, 1);
    StringBuilder text = new StringBuilder();
    for (int i = 0; i < 240; i++) {
      for (int service = 0; service < 8; service++) {
        text.append(
            minute.replace("Tag=", "Tag=" + service).replace("," + START, "," + (START + 10L * i)));
      }
    }
    logs.output(logs.file("a.hlog", text));

    assertThat(logs.page().length()).isLessThan(2_000_000);
  }

  @Test
  void csv_hasTheTotalsAndThePeriods() throws IOException {
    logs.output(
        logs.file(
            "a.hlog", line("a.handler", START, 10, 1, 3) + line("a.handler", START + 10, 10, 2, 1)),
        "--csv=" + csv,
        "--compare",
        logs.file("b.hlog", line("a.handler", 0, 1, 1, 5)));

    assertThat(Files.readAllLines(csv))
        .containsExactly(
            "run,name,stage,row,from,to,messages,p50_ms,p90_ms,p99_ms,p99.9_ms,max_ms",
            "run,a,handler,total,2023-11-14T22:00:00Z,2023-11-14T22:00:20Z,4,1.000,2.001,2.001,2.001,2.001",
            "baseline,a,handler,total,0.000,1.000,5,1.000,1.000,1.000,1.000,1.000",
            "run,a,handler,period,2023-11-14T22:00:00Z,2023-11-14T22:00:10Z,3,1.000,1.000,1.000,1.000,1.000",
            "run,a,handler,period,2023-11-14T22:00:10Z,2023-11-14T22:00:20Z,1,2.001,2.001,2.001,2.001,2.001",
            "baseline,a,handler,period,0.000,1.000,5,1.000,1.000,1.000,1.000,1.000");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      value = {
        "=SUM(\"1\")|\"'=SUM(\"\"1\"\")\"",
        "+1|\"'+1\"",
        "-1|\"'-1\"",
        "@a|\"'@a\"",
        "a;=1|\"a;'=1\"",
        "a\033-b|\"a\\u001b-b\""
      })
  void nameInCsv_isNoFormula(String tag, String cell) throws IOException {
    logs.output(logs.file("a.hlog", line(tag, START, 1, 1, 1)), "--csv=" + csv);

    assertThat(Files.readAllLines(csv).get(1)).startsWith("run," + cell + ",,total,");
  }

  @Test
  void log_isNeverReplacedByTheCsv() throws IOException {
    String text = line("a", START, 1, 1, 1);
    String log = logs.file("a.hlog", text);
    String namedCsv = logs.file("a.csv", text);

    assertThat(logs.report("--csv", log, namedCsv).err()).contains("ends in .csv");
    assertThat(logs.report("--csv", namedCsv, namedCsv).err()).contains("would replace the log");
    assertThat(Path.of(log)).hasContent(text);
    assertThat(Path.of(namedCsv)).hasContent(text);
  }

  private String tenMinutes(IntFunction<String> interval) throws IOException {
    return logs.file(
        "a.hlog", IntStream.range(0, 60).mapToObj(interval).collect(Collectors.joining()));
  }

  /** Only one message has the slowest confirm. The others wait behind it, in the send queue. */
  private static String publisher(int interval, double sendQueue, double slowestConfirm) {
    double start = START + 10.0 * interval;
    return line("orders.publish", start, 10, sendQueue + 2, 100)
        + line("orders.send_queue", start, 10, sendQueue, 100)
        + line("orders.confirm", start, 10, 2, 99, slowestConfirm, 1);
  }

  private static String consumer(int interval, double transit, double handler) {
    double start = START + 10.0 * interval;
    return line("billing.end_to_end", start, 10, transit + 0.1 + handler, 100)
        + line("billing.transit", start, 10, transit, 100)
        + line("billing.prefetch", start, 10, 0.1, 100)
        + line("billing.handler", start, 10, handler, 100);
  }
}
