package io.floatvalve.internal.publish;

/**
 * The deadline of the messages of one {@code publishAll}. Only progress extends it. Otherwise the
 * call would wait one timeout for each filling of the send queue. Guarded by the engine's lock.
 */
final class SharedDeadline {
  private long seenProgress = -1;
  private long nanos;

  /**
   * Returns the deadline of the next message.
   *
   * @param ownNanos the deadline that the message would have alone
   * @param progress see {@link OutcomeDecider#progress}
   */
  long next(long ownNanos, long progress) {
    if (progress != seenProgress) {
      seenProgress = progress;
      nanos = ownNanos;
    }
    return nanos;
  }
}
