package io.floatvalve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramLogWriter;

/** Writes logs to a folder, and runs {@code floatvalve report} with its page in that folder. */
public record Logs(Path folder) {
  /** 2023-11-14 22:00:00 UTC. */
  public static final long START = 1_699_999_200;

  /** Returns an interval with pairs of a latency in milliseconds and its count. */
  public static String line(String tag, double start, double length, double... millisAndCounts) {
    Histogram values = histogram(3);
    for (int i = 0; i < millisAndCounts.length; i += 2) {
      values.recordValueWithCount((long) (millisAndCounts[i] * 1e6), (long) millisAndCounts[i + 1]);
    }
    return line(tag, start, length, values);
  }

  static String line(String tag, double start, double length, Histogram values) {
    values.setTag(tag);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    new HistogramLogWriter(bytes).outputIntervalHistogram(start, start + length, values);
    return bytes.toString(StandardCharsets.UTF_8);
  }

  /** Returns a finding of the consumer {@code billing}. */
  static String finding(String code, long began, long ended) {
    return "#[Finding: " + code + " consumer=billing began=" + began + " ended=" + ended + "]\n";
  }

  static Histogram histogram(int digits) {
    Histogram values = new Histogram(1000, 2000, digits);
    values.setAutoResize(true);
    return values;
  }

  public String file(String name, CharSequence text) throws IOException {
    return Files.writeString(folder.resolve(name), text).toString();
  }

  public Run report(String... args) {
    return Run.of(
        Stream.concat(Stream.of("report", "--out=" + folder.resolve("page.html")), Stream.of(args))
            .toArray(String[]::new));
  }

  /** Returns the output of a report that must succeed, with single spaces. */
  public String output(String... args) {
    Run run = report(args);
    assertThat(run.code()).as(run.err()).isZero();
    return run.out().replaceAll(" +", " ");
  }

  public String page() throws IOException {
    return Files.readString(folder.resolve("page.html"));
  }
}
