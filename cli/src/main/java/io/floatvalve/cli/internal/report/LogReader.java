package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.series.Interval;
import io.floatvalve.cli.internal.series.Span;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Objects;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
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
 *
 * <p>It accepts a byte order mark, and lines that end with CRLF or CR. It leaves out an incomplete
 * last line or a damaged finding with a warning, and fails at any other damaged line.
 */
final class LogReader {
  private static final int DOUBLE_HISTOGRAM_COOKIE = 0x0c72124f;
  private static final Pattern PROCESS = Pattern.compile("#\\[Process: (.{1,200})]");
  private static final Pattern PERCENTILES =
      Pattern.compile("\"?Value\\W+Percentile\\W+TotalCount");

  private final Path file;
  private final double nanosPerValue;
  private final Consumer<String> warnings;
  private final IntervalTimes times = new IntervalTimes();
  private BiPredicate<String, Span> selection = (tag, span) -> true;
  private LongConsumer progress = bytes -> {};
  private Consumer<String> process = name -> {};
  private Consumer<FindingLine> findings = line -> {};
  private long damagedFindings;
  private boolean isLog;

  LogReader(Path file, double nanosPerValue, Consumer<String> warnings) {
    this.file = file;
    this.nanosPerValue = nanosPerValue;
    this.warnings = warnings;
  }

  /** Decodes only the intervals with a tag and a time that pass this test. */
  LogReader select(BiPredicate<String, Span> selection) {
    this.selection = selection;
    return this;
  }

  /** Reports the number of bytes of each read from the file. */
  LogReader onProgress(LongConsumer progress) {
    this.progress = progress;
    return this;
  }

  /** Reports the name of the process that has written the log, if it has one. */
  LogReader onProcess(Consumer<String> process) {
    this.process = process;
    return this;
  }

  LogReader onFinding(Consumer<FindingLine> findings) {
    this.findings = findings;
    return this;
  }

  void read(Consumer<Interval> intervals) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      read(in, intervals);
    }
    if (damagedFindings > 1) {
      warnings.accept(file + ": in all, " + damagedFindings + " damaged findings were left out.");
    }
    if (!isLog) {
      warnings.accept(file + " contains no intervals.");
    }
  }

  private void read(InputStream in, Consumer<Interval> intervals) throws IOException {
    LineReader lines = null;
    try (LogStream log = new LogStream(in, progress)) {
      lines = new LineReader(log);
      for (String line = lines.next(); line != null; line = lines.next()) {
        if (line.startsWith(FindingLine.START)) {
          readFinding(line, lines.number());
        } else if (isHeader(line)) {
          readHeader(line);
        } else if (isText(line) || (isLog && lines.isCut())) {
          readInterval(line, lines, intervals);
        } else {
          throw new IOException("a log must be text in UTF-8, or such a text compressed with gzip");
        }
      }
      if (log.isCut()) {
        warnings.accept(file + ": the compressed data is cut, so the rest of the log is missing.");
      }
    } catch (IOException | IllegalArgumentException e) {
      String place = lines == null ? "" : ", line " + lines.number();
      String cause = e instanceof EOFException ? "the compressed data is cut" : e.getMessage();
      throw new IOException(file + place + ": " + Objects.requireNonNullElse(cause, e), e);
    }
  }

  /** Other bytes become U+FFFD, which would merge tags. UTF-16 and archives have zero bytes. */
  private static boolean isText(String line) {
    return line.indexOf(0) < 0 && line.indexOf(0xfffd) < 0;
  }

  private void readFinding(String line, long lineNumber) {
    FindingLine.parse(line)
        .filter(each -> !times.isWeeksAfterTheStart(each.span().end()))
        .ifPresentOrElse(findings, () -> skipFinding(lineNumber));
  }

  private void skipFinding(long lineNumber) {
    if (++damagedFindings == 1) {
      warnings.accept(
          file + ", line " + lineNumber + ": the finding is damaged or cut, and was left out.");
    }
  }

  /** Returns whether a line is empty, is a comment, or has the names of the columns. */
  private static boolean isHeader(String line) {
    return line.isEmpty()
        || line.startsWith("#")
        || line.startsWith("StartTimestamp")
        || line.startsWith("\"StartTimestamp");
  }

  private void readHeader(String line) {
    Matcher name = PROCESS.matcher(line);
    if (name.matches()) {
      process.accept(name.group(1));
    }
    isLog |= times.readHeader(line);
  }

  /** Only the last line of a log may be damaged, because its process may still be writing it. */
  private void readInterval(String line, LineReader lines, Consumer<Interval> intervals) {
    Interval interval;
    try {
      interval = parse(line);
    } catch (DataFormatException | RuntimeException e) { // HdrHistogram throws many kinds
      // It creates a histogram by reflection, which hides a full heap behind two exceptions.
      if (e.getCause() != null && e.getCause().getCause() instanceof OutOfMemoryError full) {
        throw full;
      }
      if (!isLog || !lines.isCut()) {
        throw new IllegalArgumentException(whyNoInterval(line), e);
      }
      warnings.accept(
          file + ", line " + lines.number() + ": the last line is cut, and was left out.");
      return;
    }
    if (interval != null) {
      intervals.accept(interval);
    }
  }

  private static String whyNoInterval(String line) {
    return PERCENTILES.matcher(line).lookingAt()
        ? "this is a percentile distribution (.hgrm), which has no intervals. Pass the interval log (.hlog) from which it was made"
        : "not an interval of an HdrHistogram log: expected [Tag=NAME,]START,LENGTH,MAX,HISTOGRAM, with times in seconds";
  }

  /** Returns null if the interval is not selected. */
  private @Nullable Interval parse(String line) throws DataFormatException {
    String[] fields = line.split(",", 6);
    int first = line.startsWith("Tag=") ? 1 : 0;
    String histogram = fields[fields.length - 1].strip();
    if (fields.length != first + 4
        || !(histogram.startsWith("HIST") || histogram.startsWith("DHIS"))) {
      throw new DataFormatException("wrong fields");
    }
    String tag = first == 1 ? fields[0].substring("Tag=".length()) : "untagged";
    Span span = times.span(fields[first], fields[first + 1]);
    Interval interval = selection.test(tag, span) ? decode(tag, span, histogram) : null;
    isLog = true;
    return interval;
  }

  private Interval decode(String tag, Span span, String histogram) throws DataFormatException {
    ByteBuffer bytes = ByteBuffer.wrap(Base64.getDecoder().decode(histogram));
    boolean doubles = bytes.getInt(0) == DOUBLE_HISTOGRAM_COOKIE;
    Histogram values =
        doubles
            ? inNanos(DoubleHistogram.decodeFromCompressedByteBuffer(bytes, 0))
            : Histogram.decodeFromCompressedByteBuffer(bytes, 0);
    return new Interval(tag, span, values, doubles ? 1 : nanosPerValue);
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
