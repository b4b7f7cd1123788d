package io.floatvalve.internal.rate;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Detects from the timing of confirms or deliveries that the broker limits the rate, and estimates
 * the limit. Pulsar enforces its quotas silently, so without this class an operator would see only
 * a slow publisher or consumer. The result is used for events and health findings, and never
 * changes how messages are sent.
 *
 * <p>The rate is measured in periods of at least 2 s, in messages and in bytes. Only successive
 * periods in which most messages were waiting for the broker count. A broker that works as fast as
 * it can has a fairly steady rate too, so a limit is reported only if one of these is true:
 *
 * <ol>
 *   <li>The rate has varied by at most 2 % for 20 s.
 *   <li>The rate is low (below 3,000 messages and 3 MB per second), and has varied by at most 8 %
 *       for 20 s. For a kind of broker that has quotas, 6 s are enough.
 *   <li>The broker has quotas, the rate is low, and the broker has paused for more than half of
 *       each period for 6 s. This finds a quota that other clients share, which gives no steady
 *       rate.
 * </ol>
 *
 * <p>For example, if Pulsar confirms 500, 490 and 505 messages per second in three periods while
 * more are waiting, the second rule reports a limit of about 498. Not thread-safe.
 *
 * <p>Pauses between deliveries count only if they are longer than the round trip.
 */
public final class BrokerLimitDetector {
  private static final long MILLI = 1_000_000;
  private static final long SECOND = 1_000 * MILLI;
  private static final long PERIOD_NANOS = 2 * SECOND;
  private static final long LOW_RATE_NANOS = 6 * SECOND;
  private static final long EVEN_RATE_NANOS = 20 * SECOND;
  private static final long MIN_PAUSE_NANOS = 100 * MILLI;
  private static final long MAX_PERIOD_NANOS = 18 * SECOND;

  private static final double LOW_MESSAGES = 3_000;
  private static final double LOW_BYTES = 3e6;

  // How much the rate of a period may be below the highest one.
  private static final double STEADY = 0.08;
  private static final double EVEN = 0.02;

  /** The rate that a limit leaves to one publisher or consumer. */
  public record Rate(double messagesPerSecond, double bytesPerSecond) {
    private boolean isLow() {
      return messagesPerSecond < LOW_MESSAGES && bytesPerSecond < LOW_BYTES;
    }
  }

  /**
   * A period ends just before a confirm or delivery, because a quota pauses only after it has let a
   * burst pass.
   */
  private static final class Period {
    long nanos;
    long pausedNanos;
    long messages;
    long bytes;
    long beforeWaiting; // the messages that were confirmed while others waited

    Rate rate() {
      return new Rate(messages * (double) SECOND / nanos, bytes * (double) SECOND / nanos);
    }

    static Period sum(List<Period> periods) {
      Period sum = new Period();
      for (Period each : periods) {
        sum.nanos += each.nanos;
        sum.pausedNanos += each.pausedNanos;
        sum.messages += each.messages;
        sum.bytes += each.bytes;
      }
      return sum;
    }
  }

  private final boolean hasQuotas;
  private final Deque<Period> periods = new ArrayDeque<>(0); // newest first
  private Period current = new Period();
  private long lastNanos;
  private @Nullable Rate found;
  private long foundUntilNanos;

  /** Creates the rule without measurements. */
  public BrokerLimitDetector(boolean hasQuotas, long now) {
    this.hasQuotas = hasQuotas;
    lastNanos = now;
  }

  /**
   * Must be called for each confirm, nack or delivery of the broker.
   *
   * @param count how many messages it confirms, nacks or delivers
   * @param size their payload bytes
   * @param waiting whether more messages wait, and no setting of the application is the reason
   */
  public void record(long now, int count, long size, boolean waiting) {
    long silence = Math.max(0, now - lastNanos);
    lastNanos += silence;
    current.nanos += silence;
    current.pausedNanos += silence >= MIN_PAUSE_NANOS ? silence : 0;
    if (current.nanos >= PERIOD_NANOS) {
      endPeriod(now);
    }
    current.messages += count;
    current.bytes += size;
    current.beforeWaiting += waiting ? count : 0;
  }

  private void endPeriod(long now) {
    if (2 * current.beforeWaiting <= current.messages || current.nanos > MAX_PERIOD_NANOS) {
      periods.clear();
    } else {
      periods.addFirst(current);
      if (periods.size() > EVEN_RATE_NANOS / PERIOD_NANOS) {
        periods.removeLast();
      }
      Rate rate = limit();
      if (rate != null) {
        found = rate;
        foundUntilNanos = now + 2 * current.nanos + PERIOD_NANOS;
      }
    }
    current = new Period();
  }

  private @Nullable Rate limit() {
    List<Period> longer = latest(EVEN_RATE_NANOS);
    if (!longer.isEmpty() && variation(longer) <= EVEN) {
      return Period.sum(longer).rate();
    }
    List<Period> latest = hasQuotas ? latest(LOW_RATE_NANOS) : longer;
    if (latest.isEmpty() || !latest.stream().allMatch(each -> each.rate().isLow())) {
      return null;
    }
    boolean limited = variation(latest) <= STEADY || (hasQuotas && mostlyPaused(latest));
    return limited ? Period.sum(latest).rate() : null;
  }

  /** One long pause is a stall. And a distant broker pauses too, but lets the rate grow. */
  private static boolean mostlyPaused(List<Period> latest) {
    return latest.stream().allMatch(each -> 2 * each.pausedNanos > each.nanos)
        && latest.get(0).rate().messagesPerSecond < 2 * latest.get(1).rate().messagesPerSecond;
  }

  /** Returns the newest periods, at least two, that together last {@code minNanos}, or none. */
  private List<Period> latest(long minNanos) {
    long nanos = 0;
    int count = 0;
    for (Period each : periods) {
      nanos += each.nanos;
      if (++count > 1 && nanos >= minNanos) {
        return periods.stream().limit(count).toList();
      }
    }
    return List.of();
  }

  private static double variation(List<Period> periods) {
    return Math.min(
        variation(periods, Rate::messagesPerSecond), variation(periods, Rate::bytesPerSecond));
  }

  private static double variation(List<Period> periods, ToDoubleFunction<Rate> unit) {
    DoubleSummaryStatistics all =
        periods.stream().map(Period::rate).mapToDouble(unit).summaryStatistics();
    return all.getMax() == 0 ? 1 : 1 - all.getMin() / all.getMax();
  }

  /** Returns the limit that the broker has now, or null. */
  public @Nullable Rate rate(long now) {
    return now - foundUntilNanos < 0 ? found : null;
  }
}
