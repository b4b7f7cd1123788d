package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.series.Span;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Turns the first two numbers of each interval of one log into a span. The format asks for a start
 * and a length in seconds, but some tools write an end, or milliseconds.
 */
final class IntervalTimes {
  /** A later time would be in the year 5138, so it is a number of milliseconds. */
  static final double MAX_SECONDS = 1e11;

  private static final Pattern HEADER =
      Pattern.compile("#\\[(Start|Base)Time: *(\\d+(?:[.,]\\d+)?)");
  private static final double YEAR_SECONDS = 365 * 86_400;

  private final Consumer<String> warnings;
  private double startTime;
  private double baseTime = Double.NaN;
  private double longestDifference;
  private boolean afterInterval;
  private boolean hasLengths;
  private boolean hasEnds;
  private boolean hasMillis;

  IntervalTimes(Consumer<String> warnings) {
    this.warnings = warnings;
  }

  /** Returns whether the comment has a start time or a base time. */
  boolean readHeader(String comment) {
    Matcher time = HEADER.matcher(comment);
    if (!time.lookingAt()) {
      return false;
    }
    double number = number(time.group(2));
    double seconds = number > MAX_SECONDS ? number / 1e3 : number;
    if (time.group(1).equals("Base")) {
      baseTime = seconds;
    } else {
      startTime = seconds;
      if (afterInterval) { // Another log was appended to this one.
        baseTime = Double.NaN;
      }
    }
    afterInterval = false;
    return true;
  }

  /** Returns whether a time is too late for a file that is replaced every day. */
  boolean isWeeksAfterTheStart(double time) {
    return startTime > 0 && time > startTime + 14 * 86_400;
  }

  Span span(String first, String second) {
    double start = number(first);
    double length = length(start, number(second));
    if (start > MAX_SECONDS) {
      if (!hasMillis) {
        warnings.accept("its times are too high for seconds, and were read as milliseconds.");
      }
      hasMillis = true;
      start /= 1e3;
      length /= 1e3;
    }
    // As in HdrHistogram's tools, a time more than a year before the start is relative to it.
    if (Double.isNaN(baseTime)) {
      baseTime = start < startTime - YEAR_SECONDS ? startTime : 0;
    }
    afterInterval = true;
    return new Span(baseTime + start, baseTime + start + Math.max(0.001, length));
  }

  /**
   * An end is never below its start, and a length is from the third interval on. The legend does
   * not decide this: old logs with lengths have the heading {@code EndTimestamp}.
   */
  private double length(double start, double second) {
    if (second < start) {
      hasLengths = true;
      return second;
    }
    double difference = second - start;
    longestDifference = Math.max(longestDifference, difference);
    if (!hasEnds && !hasLengths && difference > 0 && start > 1.5 * longestDifference) {
      hasEnds = true;
      warnings.accept(
          "its second column seems to have end times in place of lengths, and was read so.");
    }
    return hasEnds ? difference : second;
  }

  private static double number(String text) {
    double number = Double.parseDouble(text.replace(',', '.'));
    if (Double.isNaN(number) || Math.abs(number) > 1e3 * MAX_SECONDS) {
      throw new IllegalArgumentException("the time is out of range");
    }
    return number;
  }
}
