package io.floatvalve.internal.consume.statistics;

import io.floatvalve.Outages;
import io.floatvalve.internal.consume.failure.ExceptionRules;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Counts how many attempts of a consumer have failed in a row, over all its messages, and remembers
 * the kind of the last error. The count is reset when any message succeeds, or when no call has run
 * for a minute after the next attempt was due. The finding {@code handlers-failing} uses it to tell
 * a handler that always fails from a few bad messages.
 *
 * <p>Guarded by the consumer's lock.
 */
final class FailureStreak {
  /**
   * If no call runs for this long after the next attempt was due, the count restarts at 0, because
   * another consumer may have handled the failed message.
   */
  private static final long KEPT_NANOS = 60_000_000_000L;

  private int attempts;
  private long acknowledged; // messages acknowledged before the first failure
  private long firstNanos;
  private long untilNanos; // the time at which the count restarts at 0
  private Failure last = Failure.of(Failing.Source.HANDLER, null);

  /** What the finding says about a failed attempt. It does not keep the exception in memory. */
  record Failure(Failing.Source source, String error, String outage) {
    /** Calls methods of the exception, so the caller must not hold the lock. */
    static Failure of(Failing.Source source, @Nullable Throwable cause) {
      return new Failure(source, cause == null ? "" : cause.getClass().getName(), outage(cause));
    }

    Failure pastMaxOutage() {
      return new Failure(source, error, Failing.PAST_MAX_OUTAGE);
    }

    private static String outage(@Nullable Throwable cause) {
      if (ExceptionRules.matches(List.of(Outages.database()), cause)) {
        return "database";
      }
      return ExceptionRules.matches(List.of(Outages.network()), cause) ? "network" : "";
    }
  }

  /**
   * Adds a failed attempt.
   *
   * @param acknowledgedNow how many messages the consumer has acknowledged since its start
   * @param delayNanos the delay before the next attempt
   */
  void add(long now, long acknowledgedNow, long delayNanos, Failure failure) {
    if (isOver(now, acknowledgedNow)) {
      attempts = 0;
      firstNanos = now;
      acknowledged = acknowledgedNow;
    }
    attempts++;
    untilNanos = now + delayNanos + KEPT_NANOS;
    last = failure;
  }

  /** Lets the count last for at least another minute, unless it is already over. */
  void keep(long now) {
    if (now - untilNanos <= 0) {
      untilNanos = now + Math.max(untilNanos - now, KEPT_NANOS);
    }
  }

  private boolean isOver(long now, long acknowledgedNow) {
    return attempts == 0 || acknowledged != acknowledgedNow || now - untilNanos > 0;
  }

  /** Returns the failed attempts since the last successful one, or {@code Failing.NONE}. */
  Failing current(long now, long acknowledgedNow) {
    return isOver(now, acknowledgedNow)
        ? Failing.NONE
        : new Failing(
            attempts,
            Duration.ofNanos(Math.max(0, now - firstNanos)),
            last.source(),
            last.error(),
            last.outage());
  }
}
