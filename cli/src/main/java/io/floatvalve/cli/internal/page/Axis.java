package io.floatvalve.cli.internal.page;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.Map;
import java.util.TreeMap;

/** Places values on an axis. {@code min} and {@code max} are positions on the scale. */
public record Axis(Scale scale, double min, double max) {
  private static final int DAY = 86_400;
  private static final int[] CLOCK_STEPS = {
    1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 14_400, 21_600, 43_200
  };

  public enum Scale {
    /** A linear axis that starts at 0. */
    LINEAR,
    /** A logarithmic axis for milliseconds. */
    LOG,
    /** An axis for percentiles. The distance from 90 to 99 is the same as from 99 to 99.9. */
    NINES,
    /** Seconds since the epoch, shown in UTC. */
    CLOCK;

    double position(double value) {
      return switch (this) {
        case LINEAR, CLOCK -> value;
        case LOG -> Math.log10(Math.max(value, 1e-9));
        case NINES -> -Math.log10(1 - value / 100);
      };
    }
  }

  /** Returns an axis that ends at the highest value. */
  static Axis exact(Scale scale, DoubleSummaryStatistics values) {
    double min = scale == Scale.LOG || scale == Scale.CLOCK ? scale.position(values.getMin()) : 0;
    return new Axis(scale, min, Math.max(min + 0.1, scale.position(values.getMax())));
  }

  /** Returns a linear or logarithmic axis that begins and ends at round numbers. */
  static Axis rounded(Scale scale, DoubleSummaryStatistics values) {
    Axis exact = exact(scale, values);
    if (scale == Scale.LOG) {
      return new Axis(scale, Math.floor(exact.min), Math.ceil(exact.max));
    }
    double step = roundUp(exact.max / 5);
    return new Axis(scale, 0, Math.ceil(exact.max / step) * step);
  }

  /** Returns the place of a value, from 0 to 1. */
  double share(double value) {
    return Math.max(0, (scale.position(value) - min) / (max - min));
  }

  /** Returns values with their labels, which divide the axis into at most this many parts. */
  Map<Double, String> ticks(int parts) {
    double step = step((max - min) / parts);
    if (scale == Scale.CLOCK && step < 60) {
      step = step(1.4 * (max - min) / parts); // Labels with seconds are wider.
    }
    Map<Double, String> ticks = new TreeMap<>();
    for (long i = (long) Math.ceil(min / step); i <= max / step + 1e-6; i++) {
      double value =
          switch (scale) {
            case LINEAR, CLOCK -> i * step;
            case LOG -> roundDuration(Math.pow(10, i * step));
            case NINES -> 100 - 100 * Math.pow(10, -i * step);
          };
      if (scale != Scale.LOG || scale.position(value) >= min - 1e-6) {
        ticks.put(value, label(value, step));
      }
    }
    return ticks;
  }

  /** Replaces 100 s by a minute, 10,000 s by an hour, and 100,000 s by a day. */
  private static double roundDuration(double millis) {
    return millis < 1e5 ? millis : millis / 100 * (millis < 1e7 ? 60 : millis < 1e8 ? 36 : 86.4);
  }

  private String label(double value, double step) {
    return switch (scale) {
      case LINEAR -> Html.axisNumber(value);
      case LOG -> Durations.ofRoundMillis(value);
      case NINES -> Html.percentile(value);
      case CLOCK -> Html.time(step < 60 ? "HH:mm:ss" : value % DAY == 0 ? "MMM d" : "HH:mm", value);
    };
  }

  private double step(double least) {
    return switch (scale) {
      case LINEAR -> roundUp(least);
      case LOG, NINES -> Math.ceil(least - 1e-6);
      case CLOCK ->
          Arrays.stream(CLOCK_STEPS)
              .asDoubleStream()
              .filter(step -> step >= least)
              .findFirst()
              .orElse(Math.ceil(least / DAY) * DAY);
    };
  }

  private static double roundUp(double number) {
    double power = Math.pow(10, Math.floor(Math.log10(number)));
    double digit = number / power;
    return power * (digit <= 1 ? 1 : digit <= 2 ? 2 : digit <= 5 ? 5 : 10);
  }
}
