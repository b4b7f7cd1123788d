package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.publish.message.PublisherSettings;

/**
 * Decides when a publisher with {@code failFast(true)} rejects new messages. Once the broker has
 * been silent for a whole timeout, a new message may wait only if no other one does. That message
 * finds out whether the broker is back.
 *
 * <p>Silence counts only while a message waits for the broker, and not for a rate limit or for its
 * next attempt. A partition that hangs but stays connected counts once its messages have filled the
 * window. For example, the timeout is 2 s, the last confirm arrives at 10:00:00, and the next
 * message is published at 10:00:30. The idle time does not count, so rejections begin at 10:00:32.
 *
 * <p>They end with the next confirm or nack, or, if no message is waiting, with a reconnect or the
 * end of an alarm. If the waiting message is for a partition that is still unavailable, they last
 * for another timeout. Not thread-safe.
 */
public final class FailFastRule {
  private final boolean enabled;
  private final long timeoutNanos;
  private int waiting; // messages without an outcome, also those whose callers wait for space
  private long silentSince;
  private boolean failing;

  public FailFastRule(PublisherSettings settings) {
    this.enabled = settings.failFast();
    this.timeoutNanos = settings.timeout().toNanos();
  }

  /** Must be called for each message, before {@link #rejects}. */
  public void messageArrived(long now) {
    if (waiting++ == 0) {
      silentSince = now;
    }
  }

  /** Must be called for each outcome. */
  public void messageEnded() {
    waiting--;
  }

  /** Returns whether a message that is not in the send queue yet must fail. */
  public boolean rejects() {
    return failing && waiting > 1;
  }

  /** Must be called for each confirm or nack, even if its message has timed out. */
  public void brokerAnswered(long now) {
    silentSince = now;
    failing = false;
  }

  /**
   * Must be called when the broker accepts a channel or unblocks it. Otherwise the first burst
   * after an outage would fail, even hours later. If a message waits, its confirm decides instead,
   * because a broker can accept connections and still store nothing.
   */
  void brokerAccepts() {
    failing &= waiting > 0;
  }

  /**
   * Must be called regularly, before messages expire. Returns whether rejections begin now.
   *
   * @param waitsForBroker false if messages wait only for something else, such as a rate limit
   */
  public boolean check(boolean waitsForBroker, long now) {
    if (!enabled || failing || waiting == 0) {
      return false;
    }
    if (!waitsForBroker) {
      silentSince = now;
    }
    failing = now - silentSince >= timeoutNanos;
    return failing;
  }
}
