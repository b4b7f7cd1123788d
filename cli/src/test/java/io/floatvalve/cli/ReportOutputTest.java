package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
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

/** The sentences, the values under the pointer and the CSV of {@code floatvalve report}. */
@Tag("slow")
final class ReportOutputTest {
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
            "Most of it is a wait for the broker, in the stage send queue",
            "the slowest confirms for orders took about 5,0",
            "The broker or the network stalled between 2023-11-14 22:04:54 and 22:05:10 UTC",
            "What to try: Look at the broker")
        .doesNotContain("rate limit");
    assertThat(logs.page()).containsSubsequence("The broker or the network stalled", "<table>");
  }

  @Test
  void sendQueueBehindSeveralSlowConfirms_isAttributedToTheBroker() throws IOException {
    String output =
        logs.output(tenMinutes(i -> i / 4 == 5 ? publisher(i, 5000, 1500) : publisher(i, 1, 2)));

    assertThat(firstSentence(output))
        .startsWith("The broker or the network stalled")
        .contains("the slowest confirms for orders took about 1,50");
  }

  @Test
  void rateLimit_isNotAttributedToAStallAtAnotherTime() throws IOException {
    String output = logs.output(tenMinutes(i -> publisher(i, 400, i == 30 ? 900 : 2)));

    assertThat(output)
        .contains(
            "Most of it is in the stage send queue", "a rate limit", "No recorded message stalled")
        .doesNotContain("wait for the broker");
  }

  @Test
  void outageWithoutConfirms_isNotAttributedToTheSendQueue() throws IOException {
    assertThat(
            logs.output(
                tenMinutes(i -> i >= 27 && i < 30 ? "" : publisher(i, i == 30 ? 30_000 : 1, 2))))
        .contains(
            "The broker or the network stalled",
            "No message of orders was confirmed from 2023-11-14 22:04:30 to 22:05:00 UTC");
  }

  @Test
  void burstAfterAnIdleTime_isNoOutage() throws IOException {
    assertThat(
            logs.output(
                tenMinutes(i -> i >= 27 && i < 30 ? "" : publisher(i, i == 30 ? 10_000 : 1, 2))))
        .contains("mostly in the stage send queue", "a rate limit")
        .doesNotContain("The broker or the network stalled");
  }

  @Test
  void consumerThatIsStillStuck_isNamed() throws IOException {
    assertThat(logs.output(tenMinutes(i -> publisher(i, 1, 2) + (i < 48 ? consumer(i, 2, 1) : ""))))
        .contains("billing (end to end) has no latencies from 2023-11-14 22:08:00 to 22:10:00 UTC");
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
            "Most of it is a wait for the handler, in the stage transit",
            "a call took about 200 ms on average, instead of 1.00 ms",
            "because messages waited for that handler",
            "raise concurrency")
        .doesNotContain("Look at the broker", "The broker or the network stalled");
  }

  /** The backlog grows for 40 seconds, and its last messages wait until the handler is quick. */
  private static String incident(int interval) {
    boolean slow = interval >= 20 && interval < 24;
    double transit =
        interval >= 20 && interval <= 24 ? Math.min(9000 * (interval - 19), 37_000) : 2;
    return consumer(interval, transit, slow ? 400 : 5);
  }

  private static String firstSentence(String output) {
    return output.lines().filter(line -> line.endsWith(".")).findFirst().orElseThrow();
  }

  @Test
  void slowerHandler_isTheFirstSentenceAndTheFirstChart() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    publisher(i, 1, 2)
                        + consumer(i, 2, 1).replace("billing", "audit")
                        + incident(i)));

    assertThat(firstSentence(output))
        .isEqualTo(
            "The handler of billing became slower between 2023-11-14 22:03:20 and 22:04:00 UTC: a"
                + " call took about 400 ms on average, instead of 5.00 ms.");
    assertThat(output).doesNotContain("mostly in the stage transit", "Look at the broker");
    assertThat(logs.page().split("<figcaption>", 3)[1]).startsWith("billing: handler<");
  }

  @Test
  void slowerHandlerWithoutABacklog_isTheFirstSentence() throws IOException {
    assertThat(firstSentence(logs.output(tenMinutes(i -> consumer(i, 2, i / 4 == 5 ? 400 : 5)))))
        .startsWith("The handler of billing became slower");
  }

  @Test
  void worseStallOfTheBroker_comesBeforeASlowerHandler() throws IOException {
    String output =
        logs.output(
            tenMinutes(i -> incident(i) + (i == 50 ? publisher(i, 9e4, 9e4) : publisher(i, 1, 2))));

    assertThat(firstSentence(output)).startsWith("The broker or the network stalled");
    assertThat(output).contains("The handler of billing became slower");
    assertThat(logs.page().split("<figcaption>", 3)[1]).startsWith("orders: publish<");
  }

  @Test
  void handlerThatWaitsForConfirms_isNotNamedAsTheCause() throws IOException {
    String output =
        logs.output(
            tenMinutes(
                i ->
                    incident(i)
                        + line("orders.confirm", START + 10.0 * i, 10, i / 4 == 5 ? 395 : 2, 100)));

    assertThat(firstSentence(output)).startsWith("The broker or the network became slower");
    assertThat(output).doesNotContain("billing became slower", "concurrency");
  }

  @Test
  void singleSlowConfirms_doNotExplainASlowerHandler() throws IOException {
    String output =
        logs.output(tenMinutes(i -> incident(i) + publisher(i, 1, i / 4 == 5 ? 395 : 2)));

    assertThat(firstSentence(output)).startsWith("The handler of billing became slower");
  }

  @Test
  void retryDelayInTheLogOfAnEarlierRelease_isAStall() throws IOException {
    String retries = line("billing.prefetch", START + 300, 10, 60_000, 400);

    assertThat(
            logs.output(
                tenMinutes(
                    i -> publisher(i, 1, 60) + consumer(i, 2, 1) + (i == 30 ? retries : ""))))
        .contains("billing (prefetch) reached 60,0", "Look for retries")
        .doesNotContain("No recorded message stalled", "disk");
  }

  @ParameterizedTest
  @CsvSource({"0, 2000, false", "0, 9000, true", "5, 2000, true"})
  void onlyAShortWaitAtTheStart_isNoStall(int interval, int millis, boolean isStall)
      throws IOException {
    String output = logs.output(tenMinutes(i -> consumer(i, i == interval ? millis : 2, 1)));

    assertThat(output.contains("There was a stall")).as(output).isEqualTo(isStall);
  }

  @Test
  void outageThatHasNotEnded_isNamed() throws IOException {
    IntFunction<String> probes =
        i ->
            Stream.of("handler", "failed_calls", "outage_failures")
                .map(tag -> line("billing." + tag, START + 10.0 * i, 10, 1, 2))
                .collect(Collectors.joining());

    assertThat(
            firstSentence(
                logs.output(tenMinutes(i -> i < 50 ? consumer(i, 2, 1) : probes.apply(i)))))
        .startsWith(
            "The handler of billing failed between 2023-11-14 22:08:20 and 22:10:00 UTC: 20 calls");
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
        .contains("It was slow for most of this time", "If concurrency allows no more");
  }

  @Test
  void healthyTime_getsNoAdvice() throws IOException {
    assertThat(logs.output(tenMinutes(i -> publisher(i, 1, 2) + consumer(i, 2, 1))))
        .contains("No recorded message stalled")
        .doesNotContain("What to try");
  }

  @Test
  void backlogWithAnIdleHandler_isNotAttributedToIt() throws IOException {
    assertThat(logs.output(tenMinutes(i -> consumer(i, i == 30 ? 9000 : 2, 1))))
        .contains("mostly in the stage transit", "a consumer that was paused")
        .doesNotContain("concurrency", "calls of the handler");
  }

  @Test
  void stallsOfAHandler_areNamedAndCounted() throws IOException {
    assertThat(logs.output(tenMinutes(i -> consumer(i, 2, i % 20 == 10 ? 100.0 * (i + 10) : 1))))
        .contains(
            "Most of it is in the stage handler",
            "There was a stall between 2023-11-14 22:08:13 and 22:08:30 UTC",
            "Of 2 other stalls, the worst was between 2023-11-14 22:04:55 and 22:05:10 UTC",
            "Look at what the handler waits for");
  }

  @Test
  void stallInAWeek_isFoundWithinMinutes() throws IOException {
    StringBuilder text = new StringBuilder();
    for (int hour = 7 * 24; hour >= 0; hour--) {
      text.append(line("a.handler", START + 3600.0 * hour, 10, hour == 100 ? 3000 : 1, 1));
    }

    assertThat(logs.output(logs.file("a.hlog", text)))
        .contains("stall between 2023-11-19 01:59:24 and 02:01:36 UTC");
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
    assertThat(logs.page())
        .containsSubsequence("planned send time is 800 ms", "<h2>planned", "<h2>consumer");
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
