package io.floatvalve.internal.flow;

/**
 * Calculates how many calls of a handler may run at once while its dependency is overloaded or
 * down. The limit falls quickly when calls fail with an exception that matches {@code backOffOn},
 * and rises slowly when they succeed. So it settles near the load that the dependency can take.
 *
 * <ol>
 *   <li>Rare failures change nothing. Six are tolerated, and every twelve successes cancel one of
 *       them.
 *   <li>Each further failure cuts the limit by 15 %, unless its call started before the last cut.
 *       Thirty-two successes raise the limit by one.
 *   <li>When cuts have halved the limit, it is held for 64 calls, to test whether less load helps.
 *       If 5 to 24 of them still fail, the load is not the cause. The limit then rises quickly to
 *       its earlier value, and for the next 2,000 calls two successes are enough to cancel a
 *       failure.
 *   <li>A cut without a success since the previous one suggests an outage, and leaves a quarter of
 *       the limit. At a limit of one, each failure pauses all calls for a time that doubles from 50
 *       ms to 5 s. After the outage, each success raises the limit by one until it is near its
 *       earlier value.
 *   <li>If an outage resumes after a few successes, the dependency probably has a low quota. The
 *       pauses then do not begin at 50 ms again, but at their last length, shortened by a sixth for
 *       each success. They grow by a factor of 1.5 instead of 2, and the first two successes do not
 *       raise the limit.
 * </ol>
 *
 * <p>For example, when the database of 16 handlers goes down, the limit falls to 13 at the seventh
 * failure, then to 3 and to 1. Single calls then follow after pauses of 50, 100 and 200 ms, and so
 * on.
 *
 * <p>Not thread-safe.
 */
final class HandlerLimit {
  private static final double RISE_PER_SUCCESS = 1 / 32.0;
  private static final double CUT = 0.85;
  private static final double DEEP_CUT = 0.25;

  private static final int SAMPLE_CALLS = 64;
  private static final int MIN_STEADY_FAILURES = 5; // in a sample
  private static final int MAX_STEADY_FAILURES = 24;
  private static final int STEADY_CALLS = 2_000;
  private static final int SINGLE_CALLS = 2;
  private static final long FIRST_PAUSE_NANOS = 50_000_000L;
  private static final long LASTING_PAUSE_NANOS = 200_000_000L;
  static final long MAX_PAUSE_NANOS = 5_000_000_000L;

  private final int max;
  private final Tolerance rare = new Tolerance(1 / 12.0);
  private final Tolerance steady = new Tolerance(1 / 2.0);
  private double limit;
  private double quickUpTo; // up to here, each success raises the limit by one

  private boolean succeededSinceCut = true;
  private long cutNanos;
  private long pauseNanos;
  private long nextFirstPauseNanos;
  private int singleCallsLeft;

  private double beforeCuts;
  private int sampleCallsLeft;
  private int sampleFailures;
  private int steadyCallsLeft;

  HandlerLimit(int max, long now) {
    this.max = max;
    limit = max;
    beforeCuts = max;
    cutNanos = now;
  }

  int limit() {
    return (int) limit;
  }

  /** Returns whether single calls have failed since the last success. */
  boolean isOutage() {
    return pauseNanos > 0;
  }

  void succeeded() {
    rare.succeeded();
    steady.succeeded();
    if (singleCallsLeft > 0) {
      singleCallsLeft--;
    } else if (sampleCallsLeft == 0) {
      limit = Math.min(max, limit + (limit + 1 <= quickUpTo ? 1 : RISE_PER_SUCCESS));
      beforeCuts = Math.max(beforeCuts, limit);
    }
    countCall();

    succeededSinceCut = true;
    nextFirstPauseNanos = (isOutage() ? pauseNanos : nextFirstPauseNanos) / 6 * 5;
    pauseNanos = 0;
  }

  /** Records an outage failure. Returns how long no call should start. */
  long failed(long startedNanos, long now) {
    boolean beyondRare = rare.failed(6);
    // Failures are quick, so those of all running calls can come before the successes.
    boolean beyondSteady = steady.failed(6 + limit / 2);
    sampleFailures++;
    countCall();
    boolean tolerated = !beyondRare || sampleCallsLeft > 0 || steadyCallsLeft > 0;
    if ((tolerated && !beyondSteady) || startedNanos - cutNanos < 0) {
      return 0;
    }
    if (limit < 2) {
      lengthenPause();
    }
    cut(now);
    if (beyondSteady) {
      beforeCuts = steadyCallsLeft > 0 ? limit : beforeCuts; // the load did cause them
      sampleCallsLeft = 0;
      steadyCallsLeft = 0;
    } else if (limit() <= Math.max(1, beforeCuts / 2)) {
      sampleCallsLeft = SAMPLE_CALLS;
      sampleFailures = 0;
    }
    return pauseNanos;
  }

  private void lengthenPause() {
    boolean resumed = nextFirstPauseNanos >= FIRST_PAUSE_NANOS;
    singleCallsLeft = resumed ? SINGLE_CALLS : 0;
    long next = isOutage() ? (long) (pauseNanos * (resumed ? 1.5 : 2)) : nextFirstPauseNanos;
    pauseNanos = Math.min(MAX_PAUSE_NANOS, Math.max(FIRST_PAUSE_NANOS, next));
  }

  private void cut(long now) {
    limit = Math.max(1, limit * (succeededSinceCut ? CUT : DEEP_CUT));
    if (succeededSinceCut) {
      quickUpTo = limit;
    } else if (pauseNanos >= LASTING_PAUSE_NANOS) {
      quickUpTo = beforeCuts; // the load has not caused those cuts
    }
    succeededSinceCut = false;
    cutNanos = now;
  }

  private void countCall() {
    steadyCallsLeft = Math.max(0, steadyCallsLeft - 1);
    if (sampleCallsLeft == 0 || --sampleCallsLeft > 0) {
      return;
    }
    if (sampleFailures >= MIN_STEADY_FAILURES && sampleFailures <= MAX_STEADY_FAILURES) {
      steadyCallsLeft = STEADY_CALLS;
      quickUpTo = beforeCuts;
    } else {
      beforeCuts = limit;
    }
  }

  /** Counts the failures that successes have not made up for. */
  private static final class Tolerance {

    private final double perSuccess;
    private double failures;

    Tolerance(double perSuccess) {
      this.perSuccess = perSuccess;
    }

    void succeeded() {
      failures = Math.max(0, failures - perSuccess);
    }

    /** Returns whether this failure is one too many. */
    boolean failed(double tolerated) {
      boolean tooMany = failures + 1 > tolerated;
      failures = Math.min(tolerated, failures + 1);
      return tooMany;
    }
  }
}
