package io.floatvalve.cli;

import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.ChildJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The report of a service with many publishers and consumers. */
@Tag("slow")
final class LargeServiceTest {
  private static final String ROW = "<summary class=\"row\"><span><b>";
  private static final String CHART = "Latency by percentile";

  private final Logs logs;
  private final LargeService service = new LargeService();

  LargeServiceTest(@TempDir Path folder) {
    logs = new Logs(folder);
  }

  @Test
  void of150Pairs_allAreReported_andTheTroubledAndTheBusiestHaveCharts() throws IOException {
    service.seconds = 100;
    service.isSlow = (pair, second) -> pair == 70 && second >= 50 && second < 80;
    Path csv = logs.folder().resolve("all.csv");

    String output = logs.output(service.writeTo(logs.folder().resolve("a.hlog")), "--csv=" + csv);

    assertThat(ListedIncident.in(output))
        .extracting(ListedIncident::where)
        .containsExactly("worker-70");
    assertThat(output.lines())
        .filteredOn(line -> line.matches(" [\\d,]+ .*-\\d+: .*"))
        .hasSize(1050);
    assertThat(Files.readAllLines(csv)).filteredOn(line -> line.contains(",total,")).hasSize(1050);
    assertThat(logs.page()).contains("Only 20 have charts", "--tag").hasSizeLessThan(5_000_000);
    List<String> rows = rows();
    assertThat(rows).hasSize(300).allMatch(row -> row.contains("<figcaption>Stages"));
    assertThat(rows.get(0))
        .startsWith("worker-70</b> <i class=\"badge\">1<")
        .contains(CHART, "class=\"band\"");
    assertThat(rows.subList(0, 5)).allMatch(row -> row.contains(CHART));
    assertThat(rows.subList(5, 300))
        .filteredOn(row -> row.contains(CHART))
        .hasSize(15)
        .allMatch(row -> nameOf(row).endsWith("9") && !row.contains("class=\"band\""));
  }

  @Test
  void incidentBesideOneThatAffectsMany_hasAChart() throws IOException {
    IntFunction<String> interval =
        i ->
            repeat(25, n -> calls("q" + n, i, i >= 10 && i < 20 ? 200 : 5))
                + calls("late", i, i / 2 == 20 ? 300 : 5);

    logs.output(logs.file("a.hlog", repeat(50, interval)));

    assertThat(rows().get(25)).startsWith("late<").contains(CHART);
  }

  @Test
  void comparison_beginsWithTheLargestIncrease() throws IOException {
    String slow = repeat(25, n -> calls("q" + n, 0, 300));

    logs.output(
        logs.file("a.hlog", slow + calls("changed", 0, 40) + calls("quick", 0, 9)),
        "--compare",
        logs.file("b.hlog", slow + calls("changed", 0, 20) + calls("quick", 0, 1)));

    assertThat(rows().get(0)).startsWith("changed<").contains(CHART);
  }

  @Test
  void tenPublishersAndConsumers_areNotFolded_butElevenAre() throws IOException {
    logs.output(logs.file("a.hlog", repeat(10, n -> calls("q" + n, 0, 5))));
    assertThat(logs.page()).contains("<h2>q9</h2>").doesNotContain(ROW);

    logs.output(logs.file("a.hlog", repeat(11, n -> calls("q" + n, 0, 5))));
    assertThat(rows()).hasSize(11).allMatch(row -> row.contains(CHART));
    assertThat(logs.page()).doesNotContain("have charts");
  }

  @Test
  void rows_beginWithIncidents_thenOddInstances_thenTheHighestP99() throws IOException {
    IntFunction<String> shared =
        i ->
            repeat(8, n -> calls("q" + n, i, 5))
                + calls("always-slow", i, 900)
                + calls("short", i, i / 2 == 5 ? 300 : 5)
                + calls("long", i, i >= 15 && i < 20 ? 200 : 5);

    logs.output(
        logs.file("a.hlog", repeat(24, i -> shared.apply(i) + calls("uneven", i, 5))),
        logs.file("b.hlog", repeat(24, i -> calls("uneven", i, 40))));

    assertThat(rows())
        .map(LargeServiceTest::nameOf)
        .startsWith("long", "short", "uneven", "always-slow");
    assertThat(rows().get(2)).contains("an instance stands out", "<tr class=\"odd\">");
    assertThat(DrawnIncident.in(rows().get(0).split("over time", 2)[1], "wide"))
        .containsExactly(DrawnIncident.inLane(2, 0, 1));
  }

  @Test
  void row_hasTheNumbersOfItsFirstFiveIncidents() throws IOException {
    IntFunction<String> troubled =
        i ->
            calls("a", i, i % 20 == 5 ? 400 : 5)
                + (i % 20 == 15 ? line("a.failed_calls", START + 10.0 * i, 10, 5, 50) : "");

    String output =
        logs.output(
            logs.file("a.hlog", repeat(10, n -> calls("q" + n, 0, 5)) + repeat(60, troubled)));

    assertThat(output).startsWith("6 incidents");
    assertThat(rows().get(0)).contains(">5</i> … <small>consumer: handler · 60 s in incidents");
  }

  @Test
  void publisherAndConsumerWithOneName_haveTwoRows_inWhichItStaysText() throws IOException {
    String publisher = line("<img>.publish", START, 10, 50, 100);
    String consumer = line("<img>.prefetch", START, 10, 1, 100) + calls("<img>", 0, 70);

    logs.output(logs.file("a.hlog", repeat(9, n -> calls("q" + n, 0, 5)) + publisher + consumer));

    assertThat(rows().get(0)).startsWith("&lt;img&gt;</b> <small>consumer: handler");
    assertThat(rows().get(1)).startsWith("&lt;img&gt;</b> <small>publisher: publish");
    assertThat(logs.page()).doesNotContain("<img");
  }

  @Test
  void rows_areComparedWithTheBaseline() throws IOException {
    logs.output(
        logs.file("a.hlog", repeat(11, n -> calls("q" + n, 0, 30))),
        "--compare",
        logs.file("b.hlog", calls("q0", 0, 20) + calls("gone", 0, 900)));

    assertThat(rows().get(0)).startsWith("q0<").contains("p99 +50 % from 20.0 ms");
    assertThat(rows().get(11))
        .startsWith("gone</b> <small>consumer: handler · only in the baseline");
  }

  @Test
  void restart_isFoundForAConsumerAfterThousandsOfOtherTags() throws IOException {
    String others = repeat(4000, n -> "Tag=other" + n + "," + START + ",10,1,HIST\n");
    IntFunction<String> interval =
        i ->
            calls("last", i, 5)
                + line("last.transit", START + 10.0 * i, 10, i == 15 ? 30_000 : 2, 100);

    String output =
        logs.output(
            logs.file("a.hlog", others + repeat(12, interval)),
            logs.file("b.hlog", repeat(12, i -> interval.apply(15 + i))),
            "--tag=last");

    assertThat(output).contains("the process was probably restarted");
  }

  @Test
  void logBeyondTheLimit_getsItsErrorInASmallHeap() throws Exception {
    assertThat(errorIn(64, pairs(1000)))
        .contains("line 2001: there are more than 2,000 tags", "--tag")
        .hasLineCount(1);
  }

  @Test
  void heapThatIsTooSmall_isNamed() throws Exception {
    assertThat(errorIn(16, pairs(280))).contains("need more memory", "-Xmx").hasLineCount(1);
  }

  private String pairs(int count) throws IOException {
    service.pairs = count;
    service.seconds = 10;
    return service.writeTo(logs.folder().resolve("a.hlog"));
  }

  private String errorIn(int megabytes, String log) throws IOException, InterruptedException {
    Path output = logs.folder().resolve("output");
    Process report =
        ChildJvm.of(Main.class, "report", log, "--out=" + logs.folder().resolve("page.html"))
            .options("-Xmx" + megabytes + "m", "-XX:TieredStopAtLevel=1")
            .startWritingTo(output);
    assertThat(report.waitFor()).isEqualTo(1);
    return Files.readString(output);
  }

  /** Returns each row from its name on, with what unfolds from it. */
  private List<String> rows() throws IOException {
    return Stream.of(logs.page().split(ROW, -1)).skip(1).toList();
  }

  private static String nameOf(String row) {
    return row.substring(0, row.indexOf('<'));
  }

  private static String calls(String consumer, int interval, double millis) {
    return line(consumer + ".handler", START + 10.0 * interval, 10, millis, 100);
  }

  private static String repeat(int times, IntFunction<String> text) {
    return IntStream.range(0, times).mapToObj(text).collect(Collectors.joining());
  }
}
