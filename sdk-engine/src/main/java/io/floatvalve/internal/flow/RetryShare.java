package io.floatvalve.internal.flow;

/**
 * Divides the handlers of a consumer between due retries and new messages. While new messages wait,
 * retries use at most half of the handlers, and at least one. Otherwise they may use all.
 *
 * <p>Retries also get only half of the handlers' time. That decides if there is one handler, or if
 * hanging calls occupy the other half. Each message is charged at its start with the average time
 * of its kind, and the kind that has had less goes first. For example, if a retry takes 2 s and a
 * new message 10 ms, 200 new messages follow each retry. A kind loses its turn if none of it waits.
 *
 * <p>A low prefetch hides the new messages that wait at the broker. So one handler stays free of
 * retries for a moment after the last one, in which the broker can send the next.
 *
 * <p>Not thread-safe.
 */
public final class RetryShare {
  /** Limits what one call that has hung for hours adds to the time of its kind. */
  private static final long LONGEST_NANOS = 60_000_000_000L;

  private static final long NEXT_MESSAGE_NANOS = 50_000_000L;
  private static final int WEIGHT_OF_AVERAGE = 8;

  private int running; // calls with a retry
  private long leadNanos; // how much more time retries have had than new messages
  private long retryNanos; // the averages are 0 until they are known
  private long newNanos;
  private boolean lastWasRetry;
  private long lastNewNanos; // when a new message last started or ended
  private long lastActiveNanos; // the same for any message

  public RetryShare(long now) {
    lastNewNanos = now - LONGEST_NANOS;
    lastActiveNanos = now;
  }

  /**
   * Returns whether a due retry goes before a new message.
   *
   * @param inOutage whether calls only test for the end of an outage. The two kinds then alternate
   */
  public boolean retriesGoFirst(int handlers, boolean inOutage) {
    return running < Math.max(1, handlers / 2) && (inOutage ? !lastWasRetry : leadNanos <= 0);
  }

  /**
   * Returns how long a free handler should wait for a new message before it takes a retry, if
   * retries do not go first.
   *
   * @param travelNanos how much longer a message needs because the broker is far away
   */
  public long nanosForNewMessage(int handlers, long travelNanos, long now) {
    long left = lastNewNanos + NEXT_MESSAGE_NANOS + travelNanos - now;
    return running < handlers - 1 ? 0 : Math.max(0, left);
  }

  /**
   * Charges a message that starts, or joins a batch.
   *
   * @param atLeastNanos the handlers' time that a rate limit allows for each message
   */
  public void selected(boolean isRetry, long atLeastNanos, long now) {
    long least = Math.max(1, Math.min(LONGEST_NANOS, atLeastNanos));
    if (isRetry) {
      leadNanos = Math.min(0, leadNanos) + Math.max(least, retryNanos);
    } else {
      long waited = Math.max(0, Math.min(NEXT_MESSAGE_NANOS, now - lastActiveNanos));
      leadNanos = Math.max(0, leadNanos) - Math.max(least, newNanos + waited);
      lastNewNanos = now;
    }
    lastWasRetry = isRetry;
    lastActiveNanos = now;
  }

  public void callWithRetryStarted() {
    running++;
  }

  public void callWithRetryEnded() {
    running--;
  }

  /** Records how long the handler has taken for a message. */
  public void handled(boolean isRetry, long nanos, long now) {
    long took = Math.max(1, Math.min(LONGEST_NANOS, nanos));
    if (isRetry) {
      leadNanos += took - retryNanos; // corrects its charge, so that even the first slow one counts
      retryNanos = average(retryNanos, took);
    } else {
      newNanos = average(newNanos, took);
      lastNewNanos = now;
    }
    lastActiveNanos = now;
  }

  private static long average(long before, long latest) {
    return before == 0 ? latest : before + (latest - before) / WEIGHT_OF_AVERAGE;
  }
}
