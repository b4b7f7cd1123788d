package io.floatvalve.cli.internal.report;

import io.floatvalve.cli.internal.series.Span;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Turns the first two numbers of each interval of one log into a span. In HdrHistogram's format,
 * they are a start and a length in seconds, also under the old heading {@code EndTimestamp}.
 */
final class IntervalTimes {
  /** A later time would be after the year 5138. */
  private static final double MAX_SECONDS = 1e11;

  private static final Pattern HEADER =
      Pattern.compile("#\\[(Start|Base)Time: *(\\d+(?:\\.\\d+)?)");
  private static final double YEAR_SECONDS = 365 * 86_400;

  private double startTime;
  private double baseTime = Double.NaN;
  private boolean afterInterval;

  /** Returns whether the comment has a start time or a base time. */
  boolean readHeader(String comment) {
    Matcher time = HEADER.matcher(comment);
    if (!time.lookingAt()) {
      return false;
    }
    double seconds = seconds(time.group(2));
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
    double start = seconds(first);
    double length = seconds(second);
    if (length > YEAR_SECONDS) {
      throw new IllegalArgumentException("the second number must be a length, not an end time");
    }
    // As in HdrHistogram's tools, a time more than a year before the start is relative to it.
    if (Double.isNaN(baseTime)) {
      baseTime = start < startTime - YEAR_SECONDS ? startTime : 0;
    }
    afterInterval = true;
    return new Span(baseTime + start, baseTime + start + Math.max(0.001, length));
  }

  private static double seconds(String text) {
    double seconds = Double.parseDouble(text);
    if (Double.isNaN(seconds) || Math.abs(seconds) > MAX_SECONDS) {
      throw new IllegalArgumentException("the time is out of range. It must be in seconds");
    }
    return seconds;
  }
}
