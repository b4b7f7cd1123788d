package io.floatvalve.internal.publish.message;

/**
 * The deadline with which the messages of one {@code publishAll} call begin. A message gets a later
 * one than the message before it only if the publisher has made progress, such as a confirm. So the
 * call ends after one timeout if the broker is down.
 *
 * <p>With a timeout for each message, publishing 10,000 messages to an unreachable broker would
 * take ten timeouts, because the send queue holds only 1,000 at a time. Guarded by the publisher's
 * lock.
 */
public final class SharedDeadline {
  private long seenProgress = -1;
  private long nanos;

  /**
   * Returns the deadline of the next message.
   *
   * @param ownNanos the deadline that the message would have alone
   * @param progress see {@code OutcomeDecider.progressNanos}
   */
  public long next(long ownNanos, long progress) {
    update(ownNanos, progress);
    return nanos;
  }

  /**
   * Must also be called after a message has waited for space. Otherwise a confirm at the start of
   * that wait would give the next message a whole new timeout.
   */
  public void update(long deadlineNanos, long progress) {
    if (progress != seenProgress) {
      seenProgress = progress;
      nanos = deadlineNanos;
    }
  }
}
