package io.floatvalve.internal.health;

import io.floatvalve.internal.base.TimeText;
import java.time.Duration;
import java.util.Locale;

/** Formats durations, sizes and rates for log lines and health findings. */
public final class TextFormat {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final long KIB = 1 << 10;
  private static final long MIB = 1 << 20;

  private TextFormat() {}

  /** Rounds a measured duration to at most three digits: 0.08 ms, 12 ms, 3.2 s, 5 min. */
  public static String time(Duration time) {
    long step = roundingStep(time.toNanos());
    return TimeText.of(
        Duration.ofNanos(step).multipliedBy(Math.round((double) time.toNanos() / step)));
  }

  private static long roundingStep(long nanos) {
    if (nanos < MILLI) {
      return MILLI / 100;
    } else if (nanos < SECOND) {
      return nanos < 10 * MILLI ? MILLI / 10 : MILLI;
    } else if (nanos < 120 * SECOND) {
      return nanos < 10 * SECOND ? SECOND / 10 : SECOND;
    }
    return nanos < 7_200 * SECOND ? 60 * SECOND : 3_600 * SECOND;
  }

  /** Formats a number with its noun: 1 message, 2 messages. */
  public static String count(long number, String noun) {
    return number + " " + noun + (number == 1 ? "" : "s");
  }

  public static String timeOrUnknown(Duration time) {
    return time.isZero() ? "an unknown time" : time(time);
  }

  public static String bytes(long bytes) {
    return bytes < KIB
        ? bytes + " B"
        : bytes < MIB
            ? String.format(Locale.ROOT, "%.0f KiB", bytes / (double) KIB)
            : String.format(Locale.ROOT, "%.1f MiB", bytes / (double) MIB);
  }

  public static String percent(double share) {
    return String.format(Locale.ROOT, "%.0f %%", 100 * share);
  }

  public static String rate(double perSecond) {
    return String.format(Locale.ROOT, perSecond < 10 ? "%.1f" : "%.0f", perSecond);
  }

  /** Returns the argument for {@link #rate}, which is 0 if no time has passed. */
  public static double perSecond(long count, Duration length) {
    return length.isZero() ? 0 : count * 1e9 / length.toNanos();
  }
}
