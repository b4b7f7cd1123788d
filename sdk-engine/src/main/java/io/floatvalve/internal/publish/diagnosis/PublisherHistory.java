package io.floatvalve.internal.publish.diagnosis;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.LastSeconds;
import io.floatvalve.internal.health.PublisherSnapshot;
import io.floatvalve.internal.health.PublisherSnapshot.Recent;
import io.floatvalve.internal.health.PublisherSnapshot.Since;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.StallDetector;
import io.floatvalve.internal.health.Throttle;
import io.floatvalve.internal.health.Timing;
import io.floatvalve.internal.latency.Distribution;
import io.floatvalve.internal.publish.state.PublishLatency;
import io.floatvalve.internal.rate.Peaks;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Keeps earlier readings of a publisher's counters, because a single {@link PublisherStatus} shows
 * neither rates nor how long a condition has lasted. From them it builds the {@link
 * PublisherSnapshot} for health checks, with the confirms of about the last two seconds and the
 * failures of roughly the last 60 to 70 seconds. It also detects a stall: messages are waiting, but
 * the broker has confirmed, nacked or returned none for a long time. Thread-safe.
 */
public final class PublisherHistory {
  private static final long MINUTE_NANOS = 60_000_000_000L;

  private record Outcomes(long nanos, Map<Kind, Long> byKind) {
    long addedUntil(PublisherStatus later, Kind kind) {
      return later.count(kind) - byKind.getOrDefault(kind, 0L);
    }
  }

  private record Sample(Outcomes outcomes, long responses, Distribution confirms) {}

  private final PublishLatency latency;
  private final long stallNanos;
  private final LastSeconds<Sample> samples;
  private final StallDetector stall = new StallDetector();
  private final Deque<Outcomes> lastMinute = new ArrayDeque<>(); // one element every 10 seconds
  private long responses;
  private long respondedNanos; // or when the publisher last began to wait for a confirm
  private boolean hadWork;
  private long windowNotFullNanos;

  public PublisherHistory(PublishLatency latency, Duration stallWarning, long now) {
    this.latency = latency;
    this.stallNanos = stallWarning.toNanos();
    respondedNanos = now;
    windowNotFullNanos = now;
    Outcomes none = new Outcomes(now, Map.of());
    samples = new LastSeconds<>(now, new Sample(none, 0, Distribution.EMPTY));
    lastMinute.add(none);
  }

  /**
   * Compares the publisher's counters with earlier ones, to detect a stall: messages wait, but the
   * broker does not respond. Called by the timer.
   *
   * @param longestPause the nanoseconds of the longest recent pause of this process, such as a
   *     garbage collection. A pause does not count as a stall
   * @return the duration of a stall that must be reported now; zero for none
   */
  public synchronized Duration detectStall(PublisherStatus status, long longestPause) {
    recordChangeTimes(status);
    Outcomes outcomes = new Outcomes(status.nanos(), status.outcomes().byKind());
    if (samples.isDue(status.nanos())) {
      Sample newest = samples.newest();
      boolean same = responses == newest.responses;
      samples.add(
          status.nanos(), new Sample(outcomes, responses, same ? newest.confirms : confirmTimes()));
    }
    if (status.nanos() - lastMinute.getLast().nanos >= MINUTE_NANOS / 6) {
      lastMinute.add(outcomes);
      if (lastMinute.size() > 7) {
        lastMinute.removeFirst();
      }
    }
    return stall.durationToReport(status.nanos(), stallNanos, longestPause);
  }

  /** Makes {@link #detectStall} return the same stall a second time, if it continues. */
  public synchronized void reportStallLater() {
    stall.reportLater();
  }

  private void recordChangeTimes(PublisherStatus status) {
    if (status.responses() != responses || (status.hasWork() && !hadWork)) {
      respondedNanos = status.nanos();
    }
    hadWork = status.hasWork();
    if (!status.window().full()) {
      windowNotFullNanos = status.nanos();
    }
    long unused = stall.update(status.nanos(), status.responses(), status.hasWork());
    responses = status.responses();
  }

  /**
   * Returns the state and the numbers for health checks.
   *
   * @param sinceDecided see {@link Since#decided}
   * @param longestPause as in {@link #detectStall}
   */
  synchronized PublisherSnapshot snapshot(
      PublisherStatus status,
      Duration sinceDecided,
      String displayName,
      int maxWindow,
      long longestPause,
      Throttle throttle,
      @Nullable Peaks peaks,
      @Nullable BrokerStatistics view) {
    recordChangeTimes(status);
    long now = status.nanos();
    Sample base = samples.twoSecondsAgo(now);
    Outcomes minute = lastMinute.getFirst();
    Distribution confirms = confirmTimes();
    return new PublisherSnapshot(
        displayName,
        status,
        maxWindow,
        new Since(
            sinceNanos(now, status.connection().sinceNanos()),
            sinceNanos(now, respondedNanos),
            sinceNanos(now, status.blocking().sinceNanos()),
            sinceNanos(now, windowNotFullNanos),
            sinceDecided),
        new Recent(
            sinceNanos(now, base.outcomes.nanos),
            base.outcomes.addedUntil(status, Kind.CONFIRMED),
            minute.addedUntil(status, Kind.RETURNED) + minute.addedUntil(status, Kind.NACKED),
            minute.addedUntil(status, Kind.UNKNOWN),
            minute.addedUntil(status, Kind.NOT_SENT),
            Timing.of(confirms.since(base.confirms))),
        Timing.of(confirms),
        Duration.ofNanos(longestPause),
        throttle,
        peaks,
        view);
  }

  /** Takes a snapshot of all stages, because that also frees the memory of their recorders. */
  private Distribution confirmTimes() {
    return latency.snapshot().stageOrEmpty("sent-confirmed");
  }

  private static Duration sinceNanos(long now, long then) {
    return Duration.ofNanos(Math.max(0, now - then));
  }
}
