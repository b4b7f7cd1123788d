package io.floatvalve.internal.flow;

/**
 * Notices that all handlers of a consumer hang, so that it can lower its prefetch and requeue the
 * waiting messages for other consumers.
 *
 * <p>The handlers are stuck if they were all busy at five checks in a row, and none has started or
 * finished a message for four times the usual handling time, or for a second if that is shorter.
 * For example, handlers that usually take 100 ms are stuck after 400 ms.
 *
 * <p>Not thread-safe.
 */
public final class StuckHandlerDetector {
  private static final long ALWAYS_STUCK_NANOS = 1_000_000_000L;
  private static final int USUAL_CALLS = 4;

  /** Checks are counted instead of time, because a pause of the whole process also stops them. */
  private static final int MIN_CHECKS = 5;

  private long progressNanos;
  private int checks;

  public StuckHandlerDetector(long now) {
    progressNanos = now;
  }

  /** Records that a handler has started or ended. */
  public void recordProgress(long now) {
    progressNanos = now;
    checks = 0;
  }

  public long nanosWithoutProgress(long now) {
    return now - progressNanos;
  }

  /**
   * Must be called about every 50 ms while handlers run.
   *
   * @param handlerNanos the usual time of a call; 0 if unknown
   */
  public boolean isStuck(long now, boolean allBusy, double handlerNanos) {
    checks = allBusy ? Math.min(MIN_CHECKS, checks + 1) : 0;
    long nanos = nanosWithoutProgress(now);
    boolean unusual = handlerNanos > 0 && nanos > USUAL_CALLS * handlerNanos;
    return checks == MIN_CHECKS && (unusual || nanos > ALWAYS_STUCK_NANOS);
  }
}
