package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.series.SeriesName.Subset;

/** The rates of all publishers and consumers of a run together. */
public enum Throughput {
  PUBLISHED("published", 0),
  HANDLED("handled", 2),
  FAILED("failed", 1),
  UNCONFIRMED("not confirmed", 3);

  private final String label;
  private final int colour;

  Throughput(String label, int colour) {
    this.label = label;
    this.colour = colour;
  }

  public int colour() {
    return colour;
  }

  public String label() {
    return label;
  }

  /** Returns whether the logs have what this rate needs. */
  public boolean isIn(Recording run) {
    return switch (this) {
      case PUBLISHED -> has(run, Stage.PUBLISH);
      case HANDLED, FAILED -> has(run, Stage.HANDLER);
      case UNCONFIRMED -> has(run, Subset.UNCONFIRMED_MESSAGES);
    };
  }

  public double perSecond(Recording run, Span time) {
    double count =
        switch (this) {
          case PUBLISHED -> count(run, Stage.PUBLISH, time);
          case HANDLED -> count(run, Stage.HANDLER, time) - count(run, Subset.FAILED_CALLS, time);
          case FAILED -> count(run, Subset.FAILED_CALLS, time);
          case UNCONFIRMED -> count(run, Subset.UNCONFIRMED_MESSAGES, time);
        };
    return Math.max(0, count) / time.seconds();
  }

  private static boolean has(Recording run, Enum<?> stage) {
    return run.names().stream().anyMatch(name -> name.is(stage));
  }

  private static double count(Recording run, Enum<?> stage, Span time) {
    return run.names().stream()
        .filter(name -> name.is(stage))
        .mapToDouble(name -> run.timeline(name).count(time))
        .sum();
  }
}
