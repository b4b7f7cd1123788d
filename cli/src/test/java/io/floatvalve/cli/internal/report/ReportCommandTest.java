package io.floatvalve.cli.internal.report;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.cli.Run;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Series;
import io.floatvalve.cli.internal.series.SeriesName;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.HdrHistogram.DoubleHistogram;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogProcessor;
import org.HdrHistogram.HistogramLogWriter;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class ReportCommandTest {
  private static final long START = 1_700_000_000;
  private static final String HEADER = "#[StartTime: " + START + ".000 (seconds since epoch)]\n";

  @TempDir Path folder;

  @Test
  void percentiles_equalThoseOfHistogramLogProcessor() throws IOException {
    Random random = new Random(1);
    StringBuilder text = new StringBuilder(HEADER);
    for (int second = 0; second < 1000; second++) {
      Histogram values = new Histogram(1000, 2000, 2);
      values.setAutoResize(true);
      for (int i = 0; i < 100; i++) {
        values.recordValue((long) (2e6 * Math.exp(1.5 * random.nextGaussian())));
      }
      text.append(line("a", second, values));
    }
    String log = file("a.hlog", text.toString());
    Path expected = folder.resolve("expected");
    Runnable processor =
        new HistogramLogProcessor(
            new String[] {"-i", log, "-tag", "a", "-csv", "-o", expected.toString()});
    processor.run();
    List<String> lines = Files.readAllLines(expected);
    // The last columns are the totals: count, p50, p90, p99, p99.9, p99.99 and the maximum.
    String[] total = lines.get(lines.size() - 1).split(",", -1);

    assertThat(summary(report(log)))
        .contains(String.join(" ", "100,000", total[6], total[8], total[9], total[11], "a"));
  }

  @Test
  void logsOfTwoProcesses_areAddedAsHistograms() throws IOException {
    Run run =
        report(
            file("a.hlog", line("a", 0, 1, 995)),
            file("b.hlog", line("a", 0, 100, 5)),
            "--unit=ms");

    assertThat(summary(run)).contains("1,000 1.000 1.000 100.000 100.000 a");
  }

  @Test
  void compare_keepsTheRunsApart() throws IOException {
    report(
        file("a.hlog", line("a", 0, 30, 1)),
        "--unit=ms",
        "--compare",
        file("b.hlog", line("a", 0, 20, 1) + line("b", 0, 1, 1)));

    assertThat(page())
        .contains("+50 % from 20.0 ms", "p99 (baseline)", "b (only in the baseline)")
        .doesNotContain("NaN");
  }

  @Test
  void longLog_keepsItsPeakAndRateInFewPeriods() throws IOException {
    StringBuilder text = new StringBuilder(HEADER);
    for (int second = 0; second < 5000; second++) {
      text.append(line("a", second, second == 3000 ? 200 : 1, 10));
    }
    Recording recording = new Recording();
    new LogReader(Path.of(file("a.hlog", text.toString())), 1e6, warning -> {})
        .read(recording::add);
    Series series = recording.get(SeriesName.of("a"));

    assertThat(series.samples())
        .hasSizeBetween(120, 241)
        .filteredOn(sample -> sample.max() == 200)
        .singleElement()
        .satisfies(
            peak -> assertThat(START + 3000.5).isBetween(peak.span().start(), peak.span().end()));
    assertThat(series.rates()).extracting(Series.Rate::perSecond).containsOnly(10.0);
  }

  @Test
  void untaggedLogOfDoubles_isRead() throws IOException {
    DoubleHistogram values = new DoubleHistogram(3);
    values.recordValue(0.25);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new HistogramLogWriter(bytes).outputIntervalHistogram(0, 1, values);

    assertThat(summary(report(file("a.hlog", bytes.toString(StandardCharsets.UTF_8)), "--unit=ms")))
        .contains("0.250 untagged");
  }

  @Test
  void logWithBomAndCrlf_isRead() throws IOException {
    String text = Character.toString(0xfeff) + HEADER + line("a", 0, 1, 7);
    Path log = Files.writeString(folder.resolve("a.hlog"), text.replace("\n", "\r\n"));

    assertThat(summary(report(log.toString(), "--unit=ms"))).contains(" 7 1.000");
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "UTF-16LE", "UTF-16BE", "ISO-8859-1"})
  void logInAnotherCharset_namesWhatIsRead(String charset) throws IOException {
    String text = HEADER + line("a", 0, 1, 7).replace("Tag=a", "Tag=Zoë");
    Path log = Files.writeString(folder.resolve("a.hlog"), text, Charset.forName(charset));

    assertThat(report(log.toString(), "--unit=ms").err()).contains("a.hlog", "UTF-8", "gzip");
  }

  @Test
  void lastLine_mayBeCutAnywhere() throws IOException {
    String line = line("a", 0, 1, 7);
    for (int length = 1; length < line.replaceAll("=*\\s+$", "").length(); length++) {
      Run run = report(file("a.hlog", line + line.substring(0, length)), "--unit=ms");

      assertThat(summary(run)).contains(" 7 1.000");
      assertThat(run.err()).contains("a.hlog, line 2: the last line is cut");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"hello", "1,2,3,4", "Tag=a,0,1,1,HISTFAAAACJ42pNp", "NaN,1,1,AAAA"})
  void damagedLine_isRejectedWithFileAndLine(String damaged) throws IOException {
    Run inside = report(file("a.hlog", HEADER + damaged + "\n" + line("a", 0, 1, 1)));

    assertThat(inside.code()).isEqualTo(1);
    assertThat(inside.err()).contains("a.hlog, line 2: not an interval").hasLineCount(1);
    assertThat(report(file("b.txt", damaged)).err()).contains("b.txt, line 1: not an interval");
    assertThat(folder.resolve("page.html")).doesNotExist();
  }

  @Test
  void log_isNeverReplacedByThePage() throws IOException {
    String log = file("a.hlog", line("a", 0, 1, 1));

    assertThat(Run.of("report", "--out", log, log).err()).contains("ends in .html");
    assertThat(Path.of(log)).hasContent(line("a", 0, 1, 1));
  }

  @Test
  void names_stayText() throws IOException {
    Run run = report(file("a.hlog", line("\"><script>\033[2J", 0, 1, 1)), "--title=<script>");

    assertThat(summary(run)).contains("<script>\\u001b[2J");
    assertThat(page()).contains("&quot;&gt;&lt;script&gt;").doesNotContain("<script", "\033");
  }

  private static String line(String tag, int second, long value, int count) {
    Histogram values = new Histogram(2);
    values.recordValueWithCount(value, count);
    return line(tag, second, values);
  }

  private static String line(String tag, int second, Histogram values) {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    values.setTag(tag);
    new HistogramLogWriter(bytes).outputIntervalHistogram(second, second + 1, values);
    return bytes.toString(StandardCharsets.UTF_8);
  }

  private String file(String name, String text) throws IOException {
    return Files.writeString(folder.resolve(name), text).toString();
  }

  private Run report(String... args) {
    return Run.of(
        Stream.concat(Stream.of("report", "--out=" + folder.resolve("page.html")), Stream.of(args))
            .toArray(String[]::new));
  }

  private static String summary(Run run) {
    assertThat(run.code()).as(run.err()).isZero();
    return run.out().replaceAll(" +", " ");
  }

  private String page() throws IOException {
    return Files.readString(folder.resolve("page.html"));
  }
}
