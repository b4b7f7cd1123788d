package io.floatvalve.internal.flow;

/**
 * Predicts from the recent confirms what will become of the messages that wait for a place in the
 * {@link ConfirmWindow}. A backlog must last for two of the window's periods before it limits
 * anything, because one slow period can be a single pause of the broker. Not thread-safe.
 */
public final class SendBacklog {
  private static final long MAX_QUEUE_NANOS = 3_000_000_000L;
  private static final int MIN_QUEUED = 4;

  private final long timeoutNanos;
  private final ConfirmHorizon horizon;

  private boolean exists; // whether messages waited at the last confirm
  private long heardNanos; // the last confirm, or the end of an idle time
  private long lastLatency;
  private int periods; // how many of the last two ended while messages waited
  private long periodLatency; // of the confirm that ended the last period
  private long lastingLatency; // the lower one of the last two periods
  private long maxQueued;
  private long maxQueuedBytes;

  SendBacklog(long timeoutNanos, ConfirmHorizon horizon, long now) {
    this.timeoutNanos = timeoutNanos;
    this.horizon = horizon;
    heardNanos = now;
  }

  /**
   * Returns whether another message may join those that wait. They may be only what the broker
   * confirms in a tenth of the timeout, and in at most 3 s.
   */
  public boolean hasSpace(long waiting, long waitingBytes) {
    return periods < 2 || (waiting < maxQueued && waitingBytes <= maxQueuedBytes);
  }

  /** Returns whether the broker has sent no confirm for longer than a quota would explain. */
  public boolean isSilent(long now) {
    return silence(now) > (exists ? 3 * horizon.longestPause() : horizon.period() * 5 / 2);
  }

  /**
   * Returns whether the delay of confirms looks like the pause that follows a burst under a quota.
   */
  public boolean isPausing(long now) {
    return exists
        && Math.max(silence(now), lastLatency) > ConfirmWindow.IDLE_NANOS
        && !isSilent(now)
        && (periods < 2 || silence(now) < 4 * periodLatency);
  }

  /**
   * Returns how much of its timeout a message must have left, so that its confirm can arrive in
   * time.
   */
  public long nanosToConfirm() {
    long most = Math.max(timeoutNanos / 2, horizon.longestPause() / 4 * 5);
    return periods == 2 && exists
        ? Math.min(
            most, Math.max(timeoutNanos / 10, 3 * lastingLatency - 2 * horizon.certainDelay()))
        : 0;
  }

  boolean exists() {
    return exists;
  }

  boolean hasLastedAPeriod() {
    return periods > 0;
  }

  long silence(long now) {
    return now - heardNanos;
  }

  void restart(long now) {
    heardNanos = now;
    periods = 0;
  }

  void record(long now, long latency, boolean waiting) {
    heardNanos = now;
    lastLatency = latency;
    exists = waiting;
  }

  /** The rates are per nanosecond. */
  void endPeriod(double messageRate, double byteRate, long latency, boolean waiting) {
    long nanos = Math.min(MAX_QUEUE_NANOS, timeoutNanos / 10);
    maxQueued = Math.max(MIN_QUEUED, (long) (messageRate * nanos));
    maxQueuedBytes = (long) (byteRate * nanos);
    periods = waiting ? Math.min(2, periods + 1) : 0;
    lastingLatency = Math.min(latency, periodLatency);
    periodLatency = latency;
  }
}
