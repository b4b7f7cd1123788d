package io.floatvalve.internal.base;

import java.math.BigDecimal;
import java.time.Duration;

/**
 * Writes the durations in all log lines, exceptions and findings: 500 ms, 2.5 s, 90 s, 10 min, 24
 * h, 49 days.
 */
public final class TimeText {
  private static final long MINUTE = 60;
  private static final long HOUR = 60 * MINUTE;
  private static final long DAY = 24 * HOUR;

  private TimeText() {}

  /** Does not round, so that a setting just outside its range differs from the limit. */
  public static String of(Duration time) {
    long whole = time.toSeconds();
    if (isSeveral(time, DAY)) {
      return whole / DAY + " days";
    } else if (isSeveral(time, HOUR)) {
      return whole / HOUR + " h";
    } else if (isSeveral(time, MINUTE)) {
      return whole / MINUTE + " min";
    }
    BigDecimal seconds = BigDecimal.valueOf(whole).add(BigDecimal.valueOf(time.toNanosPart(), 9));
    return seconds.abs().compareTo(BigDecimal.ONE) < 0
        ? seconds.movePointRight(3).stripTrailingZeros().toPlainString() + " ms"
        : seconds.stripTrailingZeros().toPlainString() + " s";
  }

  private static boolean isSeveral(Duration time, long unit) {
    return time.toNanosPart() == 0
        && time.toSeconds() % unit == 0
        && Math.abs(time.toSeconds() / unit) >= 2;
  }
}
