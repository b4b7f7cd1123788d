package io.floatvalve.cli.internal.common;

import java.util.Locale;

/** Writes durations as people do, such as 3.41 ms, 21 s or 8.5 min. */
public final class Durations {
  private Durations() {}

  public static String ofMillis(double millis) {
    return millis < 999.5 ? Html.millis(millis) + " ms" : ofSeconds(millis / 1e3);
  }

  public static String ofSeconds(double seconds) {
    if (seconds < 99.5) {
      return number(seconds) + " s";
    } else if (seconds < 99.5 * 60) {
      return number(seconds / 60) + " min";
    }
    return seconds < 48 * 3600 ? number(seconds / 3600) + " h" : number(seconds / 86_400) + " days";
  }

  /** Returns the label of a round value on an axis. */
  public static String ofRoundMillis(double millis) {
    if (millis < 0.09) {
      return Html.axisNumber(1e3 * millis) + " µs";
    } else if (millis < 999) {
      return Html.axisNumber(millis) + " ms";
    } else if (millis < 60e3) {
      return Html.axisNumber(millis / 1e3) + " s";
    } else if (millis < 3600e3) {
      return Html.axisNumber(millis / 60e3) + " min";
    }
    return millis < 48 * 3600e3
        ? Html.axisNumber(millis / 3600e3) + " h"
        : Html.axisNumber(millis / 86_400e3) + " days";
  }

  private static String number(double value) {
    return String.format(Locale.ROOT, value < 9.95 ? "%.1f" : "%,.0f", value).replace(".0", "");
  }
}
