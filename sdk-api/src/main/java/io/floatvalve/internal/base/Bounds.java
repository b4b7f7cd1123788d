package io.floatvalve.internal.base;

import java.time.Duration;
import java.util.Objects;

/** Checks that settings are in their allowed range. */
public final class Bounds {
  private Bounds() {}

  /**
   * Returns the value if it is in the range, otherwise throws an {@code IllegalArgumentException}.
   *
   * @param name the name of the setting, for the exception
   */
  public static long within(String name, long value, long min, long max) {
    if (value < min || value > max) {
      throw new IllegalArgumentException(outside(name, value, min, max));
    }
    return value;
  }

  /** Checks an {@code int} like {@link #within(String, long, long, long)}. */
  public static int within(String name, int value, int min, int max) {
    return (int) within(name, (long) value, (long) min, (long) max);
  }

  /** Checks a duration like {@link #within(String, long, long, long)}. */
  public static Duration within(String name, Duration value, Duration min, Duration max) {
    Objects.requireNonNull(value, name);
    if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
      throw new IllegalArgumentException(
          outside(name, TimeText.of(value), TimeText.of(min), TimeText.of(max)));
    }
    return value;
  }

  private static String outside(String name, Object value, Object min, Object max) {
    return name + " must be from " + min + " to " + max + ", was " + value;
  }

  /**
   * Limits the time of a wait to the range from 0 to 100 years, in which nanoseconds cannot
   * overflow.
   */
  public static Duration waitOf(Duration timeout) {
    Duration longest = Duration.ofDays(36_500);
    return Objects.requireNonNull(timeout, "timeout").isNegative()
        ? Duration.ZERO
        : timeout.compareTo(longest) > 0 ? longest : timeout;
  }
}
