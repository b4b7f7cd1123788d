package io.floatvalve.cli.internal.report;

import static io.floatvalve.cli.Logs.START;
import static io.floatvalve.cli.Logs.line;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.cli.Logs;
import io.floatvalve.cli.Run;
import io.floatvalve.cli.internal.series.Interval;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.HdrHistogram.Histogram;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which files, lines and times {@code floatvalve report} reads. */
final class ReportInputTest {
  private static final String TAG = "a.handler";

  private final Path folder;
  private final Logs logs;

  ReportInputTest(@TempDir Path folder) {
    this.folder = folder;
    logs = new Logs(folder);
  }

  @Test
  void folder_isReadWithItsPlainAndCompressedLogs() throws IOException {
    logs.file("monday.hlog", line(TAG, START, 10, 1, 1));
    Files.write(folder.resolve("tuesday.hlog.gz"), gzip(line(TAG, START + 86_400, 10, 1, 20)));
    logs.file("today.hlog", line(TAG, START + 172_800, 10, 1, 300) + "Tag=a.han");
    logs.file("notes.txt", "no log");

    assertThat(logs.output(folder.toString())).contains(" 321 1.000");
  }

  @Test
  void folderWithoutLogs_isNamed() {
    assertThat(logs.report(folder.toString()).err()).contains("has no file that ends in .hlog");
  }

  @Test
  void fileUnderSeveralPaths_countsOnce() throws IOException {
    Path log = Path.of(logs.file("a.hlog", line(TAG, START, 1, 1, 7)));
    Path relative = Path.of("").toAbsolutePath().relativize(log);
    Files.createSymbolicLink(folder.resolve("latest.hlog"), log);

    assertThat(logs.output(log.toString(), relative.toString(), folder.toString()))
        .contains(" 7 1.000");
  }

  @Test
  void duplicateLog_isAWarning() throws IOException {
    logs.file("a.hlog", line(TAG, START, 1, 1, 7));
    logs.file("b.hlog", line(TAG, START, 1, 2, 7));
    Files.write(folder.resolve("c.hlog.gz"), gzip(line(TAG, START, 1, 1, 7)));

    assertThat(logs.report(folder.toString()).err())
        .containsPattern("c.hlog.gz begins with the same interval as .*a.hlog")
        .hasLineCount(1);
  }

  @Test
  void appendedGzip_isReadWhole() throws IOException {
    Path log = Files.write(folder.resolve("log"), gzip(line(TAG, START, 1, 1, 7)));
    Files.write(log, gzip(line(TAG, START + 1, 1, 1, 10)), StandardOpenOption.APPEND);

    assertThat(logs.output(log.toString())).contains(" 17 1.000");
  }

  @Test
  void cutGzip_isReadUpToTheCutWithAWarning() throws IOException {
    byte[] whole = gzip(line(TAG, START, 1, 1, 7) + line(TAG, START + 1, 1, 900, 123_456));
    Path log = Files.write(folder.resolve("a.gz"), Arrays.copyOf(whole, whole.length - 18));

    assertThat(logs.output(log.toString())).contains(" 7 1.000");
    assertThat(logs.page()).contains("the compressed data is cut");
  }

  @Test
  void zipFile_isNamed() throws IOException {
    Path zip = folder.resolve("a.zip");
    try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(zip))) {
      out.putNextEntry(new ZipEntry("a.hlog"));
    }

    assertThat(logs.report(zip.toString()).err())
        .contains("a.zip, line 1: a log must be text in UTF-8", "gzip");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void percentileFile_isNamed(boolean asCsv) throws IOException {
    Histogram values = new Histogram(2);
    values.recordValue(5);
    Path file = folder.resolve("a.hgrm");
    try (PrintStream out = new PrintStream(file.toFile(), StandardCharsets.UTF_8)) {
      values.outputPercentileDistribution(out, 5, 1.0, asCsv);
    }

    assertThat(logs.report(file.toString()).err())
        .contains("a.hgrm, line 1: this is a percentile distribution");
  }

  @ParameterizedTest
  @ValueSource(strings = {"\r", "\r\n"})
  void otherLineEnds_keepTheNumberOfADamagedLine(String end) throws IOException {
    String text = "StartTimestamp,Interval_Length\n\n" + line(TAG, START, 1, 1, 7) + "damaged\n";

    assertThat(logs.report(logs.file("a.hlog", text.replace("\n", end))).err())
        .contains("a.hlog, line 4: not an interval");
  }

  @Test
  void decimalCommasMillisecondsAndEndTimes_areRefused() throws IOException {
    String commas = line(TAG, 0.5, 2.5, 1, 7).replaceAll("(\\d)\\.(\\d)", "$1,$2");
    String millis = line(TAG, START * 1e3, 1_000, 1, 7);
    String endTime = line(TAG, START, START + 10, 1, 7);

    for (String text : List.of(commas, millis, endTime)) {
      assertThat(logs.report(logs.file("a.hlog", text)).err())
          .contains("a.hlog, line 1: not an interval", "with times in seconds");
    }
  }

  @Test
  void lengthsNearTheirStart_areNoEndTimes() throws IOException {
    String text =
        line(TAG, 0.001, 10, 1, 1)
            + line(TAG, 10.001, 10.004, 1, 1)
            + line(TAG, 20.005, 10, 1, 1)
            + line(TAG, 30.005, 35, 1, 1);

    assertThat(logs.report(logs.file("a.hlog", text)).err()).isEmpty();
    assertThat(logs.page()).containsPattern("soft\">65 s[ <]");
  }

  @Test
  void unit_isShownAndDoubtedUnlessItIsKnown() throws IOException {
    String foreign = logs.file("a.hlog", line("READ", START, 1, 0.131, 1));
    String own = logs.file("b.hlog", line(TAG, START, 1, 1, 1));

    assertThat(logs.report(foreign).err())
        .contains("nanoseconds, its p99 is 0.131 ms; as microseconds, it would be 131 ms");
    assertThat(logs.page()).contains("values read as nanoseconds", "does not state its unit");
    assertThat(logs.report(foreign, "--unit=us").err()).isEmpty();
    assertThat(logs.page()).contains("values read as microseconds");
    assertThat(logs.report(own).err()).isEmpty();
    assertThat(logs.report(own, "--unit=us").err()).contains("writes such tags in nanoseconds");
  }

  @Test
  void lineThatIsCompletedDuringTheRead_isNoDamage() throws IOException {
    String line = line(TAG, START, 1, 1, 7);
    Path log = Path.of(logs.file("a.hlog", line + line.substring(0, 40)));
    List<Interval> intervals = new ArrayList<>();

    new LogReader(log, 1, cutLine -> append(log, line.substring(40))).read(intervals::add);

    assertThat(log).hasContent(line + line);
    assertThat(intervals).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({
    "2023-11-14T22:01,2023-11-14T22:03",
    "2023-11-14 22:01:30,2023-11-14 22:02:01 UTC",
    "2023-11-14T23:01+01:00,2023-11-14t22:03:00.000z",
    "1699999260,1699999380"
  })
  void fromAndTo_keepTheIntervalsThatOverlap(String from, String to) throws IOException {
    String log = logs.file("a.hlog", fourMinutes(START));

    assertThat(logs.output(log, "--from", from, "--to", to, "--compare", log))
        .contains(" 110 1.000");
    assertThat(logs.page())
        .contains(">2 min from 2023-11-14 22:01:00 UTC", "Baseline: a.hlog · 4 min");
  }

  @Test
  void fromAsADuration_countsBackFromNow() throws IOException {
    double now = Instant.now().toEpochMilli() / 1e3;
    String log =
        logs.file("a.hlog", line(TAG, now - 7200, 1, 1, 1) + line(TAG, now - 60, 1, 1, 20));

    assertThat(logs.output(log, "--from=1h")).contains(" 20 1.000");
    assertThat(logs.output(log, "--from=1d", "--to=30m")).contains(" 1 1.000");
  }

  @Test
  void wrongTimes_areExplained() throws IOException {
    String log = logs.file("a.hlog", fourMinutes(START));

    assertThat(logs.report(log, "--from=9:05").err())
        .contains("The logs reach from 2023-11-14 22:00:00 to 22:04:00 UTC");
    assertThat(logs.report(log, "--from=2023-11-15", "--to=2023-11-14"))
        .returns(2, Run::code)
        .matches(run -> run.err().contains("--from must be before --to"));
    assertThat(logs.report(log, "--to=01/02/2023"))
        .returns(2, Run::code)
        .matches(run -> run.err().contains("expected a time such as"));
  }

  @Test
  void largeLog_showsProgress() throws IOException {
    String comments = ("#".repeat(999) + "\n").repeat(17_000);

    assertThat(logs.report(logs.file("a.hlog", comments + line(TAG, START, 1, 1, 1))).err())
        .contains("Read 16 of 17 MB");
  }

  /** The minutes have 1, 10, 100 and 1,000 messages. */
  private static String fourMinutes(long start) {
    StringBuilder text = new StringBuilder();
    for (int minute = 0; minute < 4; minute++) {
      text.append(line(TAG, start + 60.0 * minute, 60, 1, Math.pow(10, minute)));
    }
    return text.toString();
  }

  private static byte[] gzip(String text) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (OutputStream out = new GZIPOutputStream(bytes)) {
      out.write(text.getBytes(StandardCharsets.UTF_8));
    }
    return bytes.toByteArray();
  }

  private static void append(Path file, String text) {
    try {
      Files.writeString(file, text, StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
