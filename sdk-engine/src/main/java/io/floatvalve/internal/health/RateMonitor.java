package io.floatvalve.internal.health;

import io.floatvalve.Event;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.health.rules.CommonFindings;
import io.floatvalve.internal.health.rules.RateAdvice;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import io.floatvalve.internal.rate.PeakSecond;
import io.floatvalve.internal.rate.Peaks;
import io.floatvalve.internal.rate.RateLimitErrors;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.rate.Usage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Watches the message rate of one publisher or consumer for metrics, events and health checks. It
 * measures the busiest second, and reports {@code RATE_LIMIT_NEAR} when 80 % of a rate limit of the
 * application are used. It reports {@code THROTTLED} when the broker limits the rate, which it
 * learns from the broker's error messages or from a {@link BrokerLimitDetector}. It never delays a
 * message. Not thread-safe: the owner's lock guards it.
 */
public final class RateMonitor {
  private static final long SECOND = 1_000_000_000;
  private static final long CHECK_EVERY_NANOS = SECOND / 10;
  private static final long WARN_AGAIN_NANOS = 60 * SECOND;

  /** A rate limit that the broker reports is assumed to apply for this duration. */
  private static final long REPORT_VALID_NANOS = 10 * SECOND;

  private final String name;
  private final PeakSecond messages;
  private final PeakSecond bytes;
  private final RateLimits rateLimits;
  private final boolean publishes;
  private final BrokerLimitDetector limit;

  private boolean wasLikely;
  private long checkedNanos;
  private long warnedNanos;
  private long limitedFrom;
  private long limitedUntil;
  private long limitedNanos;

  /** The broker's error message about a rate limit, until it is reported as an event. */
  private @Nullable String reportedLimit;

  private String reported = "";
  private long reportedNanos;

  /**
   * Creates a monitor without measurements.
   *
   * @param name the publisher or consumer, for events
   * @param publishes false for a consumer
   * @param limit finds the limit of the broker
   * @param rateLimits the rate limits that the application has set
   * @param now the current time in nanoseconds; all later calls must use the same clock
   */
  public RateMonitor(
      String name, boolean publishes, BrokerLimitDetector limit, RateLimits rateLimits, long now) {
    this.name = name;
    this.limit = limit;
    this.publishes = publishes;
    this.messages = new PeakSecond(now);
    this.bytes = new PeakSecond(now);
    this.rateLimits = rateLimits;
    this.warnedNanos = now - WARN_AGAIN_NANOS;
    this.checkedNanos = now - CHECK_EVERY_NANOS;
    this.limitedFrom = now;
    this.limitedUntil = now;
    this.reportedNanos = now - REPORT_VALID_NANOS;
  }

  /**
   * Records messages that the broker has confirmed or delivered. See {@link BrokerLimitDetector}.
   */
  public void passed(long now, int count, long size, boolean moreAreWaiting) {
    limit.record(now, count, size, moreAreWaiting);
  }

  /**
   * Counts a message that was sent or received.
   *
   * @param size the size of the payload in bytes
   */
  public void countMessage(long now, long size) {
    messages.add(now, 1);
    bytes.add(now, size);
  }

  /** Records that a rate limit of the application delays the next message by {@code waitNanos}. */
  public void countRateLimitWait(long now, long waitNanos) {
    updateRateLimitedTime(now);
    limitedFrom = now;
    limitedUntil = now + waitNanos;
  }

  /** Returns whether a rate limit of the application delays the next message now. */
  public boolean isWaitingForRateLimit(long now) {
    return limitedUntil - now > 0;
  }

  private void updateRateLimitedTime(long now) {
    long end = Math.min(now, limitedUntil);
    if (end > limitedFrom) {
      limitedNanos += end - limitedFrom;
      limitedFrom = end;
    }
  }

  /**
   * Checks whether an error message of the broker mentions a rate limit. If so, the next {@link
   * #tick} reports it.
   */
  public void checkForLimit(@Nullable String text) {
    if (text != null && reportedLimit == null && RateLimitErrors.isLimit(text)) {
      reportedLimit = text;
    }
  }

  public Usage usage(long now) {
    updateRateLimitedTime(now);
    Peaks peaks = peaks(now);
    return new Usage(
        messages.reading(now),
        bytes.reading(now),
        peaks == null ? 0 : peaks.share(),
        Duration.ofNanos(limitedNanos));
  }

  /** Returns whether the broker limits the rate. */
  public Throttle throttle(long now) {
    BrokerLimitDetector.Rate rate = limit.rate(now);
    if (!reported.isEmpty() && now - reportedNanos < REPORT_VALID_NANOS) {
      return new Throttle(Throttle.Level.CONFIRMED, reported, rate);
    }
    return rate == null
        ? Throttle.NONE
        : new Throttle(Throttle.Level.LIKELY, RateAdvice.describe(rate, publishes), rate);
  }

  /** Returns the use of the application's nearest rate limit, or null if there is no limit. */
  public @Nullable Peaks peaks(long now) {
    return rateLimits.peaks(now);
  }

  /**
   * Updates the measurements. Called by the timer.
   *
   * @return the events that the caller must report after it has released the lock; usually none
   */
  public List<Event> tick(long now) {
    if (now - checkedNanos < CHECK_EVERY_NANOS) {
      return List.of();
    }
    checkedNanos = now;
    List<Event> events = new ArrayList<>(0);
    BrokerLimitDetector.Rate rate = limit.rate(now);
    if (rate != null && !wasLikely) {
      String text = "the broker limits the rate: " + RateAdvice.describe(rate, publishes);
      events.add(Events.of(Event.Type.THROTTLED, name, text));
    }
    wasLikely = rate != null;
    String text = reportedLimit;
    if (text != null && now - reportedNanos >= SECOND) {
      events.add(Events.of(Event.Type.THROTTLED, name, "the broker reports a rate limit: " + text));
      reported = text;
      reportedNanos = now;
      reportedLimit = null;
    }
    addLimitWarning(now, events);
    return events;
  }

  /** Reports at most once a minute that one of the application's rate limits is nearly reached. */
  private void addLimitWarning(long now, List<Event> events) {
    if (now - warnedNanos < WARN_AGAIN_NANOS
        || !rateLimits.haveJustUsed(CommonFindings.NEAR_LIMIT_SHARE, now)) {
      return;
    }
    warnedNanos = now;
    Peaks peaks = Objects.requireNonNull(peaks(now));
    String text =
        String.format(
            Locale.ROOT,
            "%,d %s in %s, which is %s of the rate limit of %,d",
            peaks.used(),
            peaks.unit(),
            peaks.isPerSecond() ? "one second" : TimeText.of(peaks.period()),
            TextFormat.percent(peaks.share()),
            peaks.limit());
    if (peaks.isPerSecond()) {
      text +=
          "; the average of the last minute is "
              + TextFormat.rate(peaks.averagePerSecond())
              + " per second";
    }
    events.add(Events.of(Event.Type.RATE_LIMIT_NEAR, name, text));
  }
}
