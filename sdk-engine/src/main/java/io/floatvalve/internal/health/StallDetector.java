package io.floatvalve.internal.health;

import java.time.Duration;

/**
 * Detects that a publisher or consumer is stuck: messages are waiting, but its counter of processed
 * messages has not changed for a long time. Each stall is reported once, and pauses of the process,
 * such as garbage collections, do not count. Not thread-safe.
 */
public final class StallDetector {
  private static final int CHECKS_PER_WARNING = 3;

  private long progress = -1;
  private boolean stalled;
  private boolean reported;
  private long sinceNanos;
  private long nextCheckNanos; // as a duration of the stall

  public StallDetector() {}

  /**
   * Updates the measurement.
   *
   * @param nowProgress a counter that grows with each processed message
   * @param hasMessages whether messages wait
   * @return for how many nanoseconds messages have waited while none was processed
   */
  public long update(long nowNanos, long nowProgress, boolean hasMessages) {
    if (!hasMessages || nowProgress != progress || !stalled) {
      stalled = hasMessages;
      reported = false;
      nextCheckNanos = 0;
      progress = nowProgress;
      sinceNanos = nowNanos;
    }
    return stalled ? nowNanos - sinceNanos : 0;
  }

  /**
   * Returns the duration of the current stall if the caller must report it now, otherwise zero.
   * Each stall is returned once.
   *
   * @param warningNanos the nanoseconds after which a stall is reported; zero for never
   * @param paused the nanoseconds for which this process was paused, for example by a garbage
   *     collection; not counted as part of the stall
   */
  public Duration durationToReport(long nowNanos, long warningNanos, long paused) {
    long lastedNanos = stalled ? nowNanos - sinceNanos : 0;
    if (warningNanos == 0
        || reported
        || lastedNanos - paused < Math.max(warningNanos, nextCheckNanos)) {
      return Duration.ZERO;
    }
    reported = true;
    nextCheckNanos = lastedNanos + warningNanos / CHECKS_PER_WARNING;
    return Duration.ofNanos(lastedNanos);
  }

  /**
   * Makes {@link #durationToReport} return the current stall again after a third of the warning
   * time. Checking it takes a whole diagnosis, and a message can wait for its retry all night.
   */
  public void reportLater() {
    reported = false;
  }
}
