package io.floatvalve.internal.flow;

/**
 * Finds how many calls of a handler its dependency takes at once, from the calls that it refuses.
 * Not thread-safe.
 *
 * <ol>
 *   <li>Rare failures change nothing: twelve successes make up for one, and six are tolerated.
 *   <li>A further failure cuts the limit by 15 %, once for all calls that were running. Thirty-two
 *       successes raise it by one.
 *   <li>Cuts without a success between them mean an outage, and are deep. At a limit of one, they
 *       pause all calls for a time that doubles. Afterwards, the limit returns quickly.
 * </ol>
 */
public final class HandlerLimit {
  private static final double TOLERATED_FAILURES = 6;
  private static final double FORGIVEN_PER_SUCCESS = 1 / 12.0;
  private static final double RISE_PER_SUCCESS = 1 / 32.0;
  private static final double CUT = 0.85;
  private static final double DEEP_CUT = 0.25;
  private static final long FIRST_PAUSE_NANOS = 50_000_000L;
  private static final long MAX_PAUSE_NANOS = 5_000_000_000L;
  private static final double JITTER = 0.3;

  private final int max;
  private double limit;
  private double beforeOutage; // up to here, each success raises the limit by one
  private double failures;
  private boolean succeededSinceCut = true;
  private long cutNanos;
  private long pauseNanos;
  private long pausedUntilNanos;

  public HandlerLimit(int max, long now) {
    this.max = max;
    limit = max;
    cutNanos = now;
    pausedUntilNanos = now;
  }

  public int limit() {
    return (int) limit;
  }

  /** Returns how long no call may start. */
  public long pauseLeft(long now) {
    return Math.max(0, pausedUntilNanos - now);
  }

  public void endPause(long now) {
    if (pauseLeft(now) > 0) {
      pausedUntilNanos = now;
    }
  }

  /** Returns whether single calls have failed since the last success. */
  public boolean isOutage() {
    return pauseNanos > 0;
  }

  public boolean isReduced() {
    return limit < max || isOutage();
  }

  public void succeeded() {
    failures = Math.max(0, failures - FORGIVEN_PER_SUCCESS);
    limit = Math.min(max, limit + (limit + 1 <= beforeOutage ? 1 : RISE_PER_SUCCESS));
    succeededSinceCut = true;
    pauseNanos = 0;
  }

  /**
   * Records a refused call. {@code random}, from 0 to 1, keeps processes from returning together.
   */
  public void failed(long startedNanos, long now, double random) {
    boolean tolerated = failures + 1 <= TOLERATED_FAILURES;
    failures = Math.min(TOLERATED_FAILURES, failures + 1);
    if (tolerated || startedNanos - cutNanos < 0) {
      return;
    }
    if (limit < 2) {
      pauseNanos = Math.min(MAX_PAUSE_NANOS, Math.max(FIRST_PAUSE_NANOS, 2 * pauseNanos));
      pausedUntilNanos = now + (long) (pauseNanos * (1 - JITTER * random));
    }
    limit = Math.max(1, limit * (succeededSinceCut ? CUT : DEEP_CUT));
    if (succeededSinceCut) {
      beforeOutage = limit;
    }
    succeededSinceCut = false;
    cutNanos = now;
  }

  /** Takes back a failure for which the message was to blame, and not the dependency. */
  public void excuse() {
    failures = Math.max(0, failures - 1);
    limit = Math.min(max, limit / CUT);
  }
}
