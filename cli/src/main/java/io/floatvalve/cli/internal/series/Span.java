package io.floatvalve.cli.internal.series;

import io.floatvalve.cli.internal.common.Html;

/** A stretch of time. The start and the end are seconds, as in a log. */
public record Span(double start, double end) {
  public static final Span ALWAYS = new Span(Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY);
  public static final Span NEVER = new Span(Double.POSITIVE_INFINITY, Double.NEGATIVE_INFINITY);

  /** Returns the shortest span that contains both. */
  public Span including(Span other) {
    return new Span(Math.min(start, other.start), Math.max(end, other.end));
  }

  public boolean overlaps(Span other) {
    return start < other.end && other.start < end;
  }

  public Span within(Span other) {
    return new Span(Math.max(start, other.start), Math.min(end, other.end));
  }

  public Span widenedBy(double seconds) {
    return new Span(start - seconds, end + seconds);
  }

  public double sharedSeconds(Span other) {
    return Math.max(0, Math.min(end, other.end) - Math.max(start, other.start));
  }

  public double seconds() {
    return end - start;
  }

  /** Returns false if the log counts its seconds from 0. */
  public boolean hasDates() {
    return start > 1e8;
  }

  /** Returns a text such as {@code 2026-03-01 10:05:00 to 10:05:10 UTC}. */
  public String describe() {
    return describe(true);
  }

  public String describeStart() {
    return hasDates() ? Html.date(start) : "second " + Html.count((long) Math.max(0, start));
  }

  /** Describes a period of a run to the nearest second, without the day if the run has only one. */
  public String describeAsPartOf(Span run) {
    Span rounded = seconds() < 0.9 ? this : new Span(Math.rint(start), Math.rint(end));
    return rounded.describe(!day(run.start).equals(day(run.end - 1)));
  }

  private String describe(boolean withDay) {
    double last = Math.ceil(end);
    if (!hasDates()) {
      return "second " + Html.count((long) Math.max(0, start)) + " to " + Html.count((long) last);
    }
    return (withDay ? day(start) : "")
        + Html.time("HH:mm:ss", start)
        + " to "
        + (withDay && !day(start).equals(day(last)) ? day(last) : "")
        + Html.time("HH:mm:ss 'UTC'", last);
  }

  private static String day(double time) {
    return Html.time("yyyy-MM-dd ", time);
  }
}
