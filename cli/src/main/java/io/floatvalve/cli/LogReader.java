package io.floatvalve.cli;

import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.DataFormatException;
import org.HdrHistogram.DoubleHistogram;
import org.HdrHistogram.DoubleHistogramIterationValue;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * Reads one interval log. HdrHistogram's own reader knows no line numbers, and treats a damaged
 * line as the end of the file.
 */
final class LogReader {
  private static final Pattern TIME = Pattern.compile("#\\[(Start|Base)Time: *(\\d+(\\.\\d+)?)");
  private static final int DOUBLE_HISTOGRAM_COOKIE = 0x0c72124f;
  private static final double YEAR_SECONDS = 365 * 86_400;
  private static final double MAX_SECONDS = 1e14;

  private final Path file;
  private final double nanosPerValue;
  private final Consumer<String> warnings;
  private double startTime;
  private double baseTime = Double.NaN;
  private boolean isLog;
  private boolean afterInterval;

  LogReader(Path file, double nanosPerValue, Consumer<String> warnings) {
    this.file = file;
    this.nanosPerValue = nanosPerValue;
    this.warnings = warnings;
  }

  void read(Consumer<Interval> intervals) throws IOException {
    if (Files.isDirectory(file)) {
      throw new IOException(file + " is a folder. Name its logs: " + file + "/*.hlog");
    }
    try (InputStream in = Files.newInputStream(file)) {
      Lines lines = new Lines(in);
      try {
        for (String line = lines.next(); line != null; line = lines.next()) {
          Interval interval = parseUnlessCut(line, lines);
          if (interval != null) {
            intervals.accept(interval);
          }
        }
      } catch (IllegalArgumentException e) {
        throw new IOException(file + ", line " + lines.number() + ": " + e.getMessage(), e);
      }
    }
    if (!isLog) {
      warnings.accept(file + " contains no intervals.");
    }
  }

  private @Nullable Interval parseUnlessCut(String line, Lines lines) {
    if (line.isEmpty() || line.startsWith("#") || line.startsWith("\"StartTimestamp\"")) {
      readHeader(line);
      return null;
    }
    try {
      return parse(line);
    } catch (DataFormatException | RuntimeException e) { // HdrHistogram throws many kinds
      if (!isLog || !lines.isCut()) {
        throw new IllegalArgumentException(
            "not an interval of an HdrHistogram log: expected [Tag=NAME,]START,LENGTH,MAX,HISTOGRAM",
            e);
      }
      warnings.accept(
          file + ", line " + lines.number() + ": the last line is cut, and was left out.");
      return null;
    }
  }

  private void readHeader(String line) {
    Matcher time = TIME.matcher(line);
    if (!time.lookingAt()) {
      return;
    }
    if (time.group(1).equals("Base")) {
      baseTime = seconds(time.group(2));
    } else {
      startTime = seconds(time.group(2));
      if (afterInterval) { // Another log was appended to this one.
        baseTime = Double.NaN;
      }
    }
    isLog = true;
    afterInterval = false;
  }

  private Interval parse(String line) throws DataFormatException {
    String[] fields = line.split(",", 6);
    int first = line.startsWith("Tag=") ? 1 : 0;
    if (fields.length != first + 4) {
      throw new DataFormatException("wrong number of fields");
    }
    String tag = first == 1 ? fields[0].substring("Tag=".length()) : "untagged";
    double start = absolute(seconds(fields[first]));
    double end = start + Math.max(0.001, seconds(fields[first + 1]));
    ByteBuffer bytes = ByteBuffer.wrap(Base64.getDecoder().decode(fields[first + 3].strip()));
    Interval interval =
        bytes.getInt(0) == DOUBLE_HISTOGRAM_COOKIE
            ? new Interval(
                tag,
                start,
                end,
                inNanos(DoubleHistogram.decodeFromCompressedByteBuffer(bytes, 0)),
                1)
            : new Interval(
                tag, start, end, Histogram.decodeFromCompressedByteBuffer(bytes, 0), nanosPerValue);
    isLog = true;
    afterInterval = true;
    return interval;
  }

  /** As in HdrHistogram's tools, a time more than a year before the start is relative to it. */
  private double absolute(double time) {
    if (Double.isNaN(baseTime)) {
      baseTime = time < startTime - YEAR_SECONDS ? startTime : 0;
    }
    return baseTime + time;
  }

  private static double seconds(String text) {
    double seconds = Double.parseDouble(text);
    if (Double.isNaN(seconds) || Math.abs(seconds) > MAX_SECONDS) {
      throw new IllegalArgumentException("the time is out of range");
    }
    return seconds;
  }

  private Histogram inNanos(DoubleHistogram values) {
    Histogram nanos = new Histogram(3);
    for (DoubleHistogramIterationValue each : values.recordedValues()) {
      nanos.recordValueWithCount(
          Math.round(each.getValueIteratedTo() * nanosPerValue), each.getCountAtValueIteratedTo());
    }
    return nanos;
  }
}
