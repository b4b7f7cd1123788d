package io.floatvalve.rabbitmq;

/**
 * Decides the prefetch of a consumer. It depends on how many messages should wait for a handler, on
 * the limit of unacknowledged messages, and on the size of the messages. Not thread-safe.
 */
final class PrefetchDemand {
  /**
   * The prefetch is changed only by this fraction or more, because each change replaces the
   * consumer.
   */
  static final double RESIZE_BY = 0.25;

  private final int handlers;
  private final int maxWaiting;
  private final long maxBytes;
  private final boolean resizable;
  // The estimated size of the largest messages; 0 before the first message.
  private double peakBytes;
  private boolean sizeKnown;
  // How many messages should wait for a handler; 0 until `setWaiting` is called.
  private int waiting;
  private int decided; // the last result of `decidePrefetch`
  private int maxUnacknowledged = Integer.MAX_VALUE;

  /**
   * Creates the object for one consumer. {@link #setWaiting} must be called before {@link
   * #decidePrefetch}.
   *
   * @param handlers how many handlers can run at the same time
   * @param maxWaiting the maximum value for {@link #setWaiting}
   * @param maxBytes the memory limit for waiting messages, in bytes
   * @param resizable whether the prefetch can be changed later
   */
  PrefetchDemand(int handlers, int maxWaiting, long maxBytes, boolean resizable) {
    this.handlers = handlers;
    this.maxWaiting = maxWaiting;
    this.maxBytes = maxBytes;
    this.resizable = resizable;
  }

  /** Copies the estimated message size from an earlier channel of the same consumer. */
  void copyMessageSizeFrom(PrefetchDemand previous) {
    peakBytes = previous.peakBytes;
    sizeKnown = previous.sizeKnown;
  }

  /**
   * Updates the estimated message size after a message has arrived. Returns whether the prefetch
   * should be changed.
   */
  boolean updateMessageSize(int size) {
    boolean isFirst = !sizeKnown;
    double before = peakBytes;
    sizeKnown = true;
    peakBytes = PrefetchCalculator.updatePeakBytes(before, size);
    if ((!isFirst && peakBytes <= before) || waiting == 0 || !resizable) {
      return false;
    }
    int allowed = allowedPrefetch();
    return allowed < (1 - RESIZE_BY) * decided || (isFirst && allowed > (1 + RESIZE_BY) * decided);
  }

  /**
   * Sets how many messages should wait for a handler. Returns whether the prefetch should be
   * changed.
   */
  boolean setWaiting(int newWaiting) {
    if (newWaiting == waiting || (waiting != 0 && !resizable)) {
      return false;
    }
    waiting =
        resizable ? newWaiting : PrefetchCalculator.fixedWaiting(newWaiting, maxWaiting, handlers);
    return true;
  }

  /** Sets the limit of unacknowledged messages. Returns whether the prefetch should be changed. */
  boolean limitUnacknowledged(int messages) {
    boolean changed = messages != maxUnacknowledged;
    maxUnacknowledged = messages;
    return changed && waiting != 0 && resizable;
  }

  private int allowedPrefetch() {
    // Begin with a low prefetch if it can be raised later.
    boolean assumed = !sizeKnown && resizable && maxUnacknowledged == Integer.MAX_VALUE;
    double bytes = assumed ? PrefetchCalculator.ASSUMED_BYTES : peakBytes;
    return Math.min(
        maxUnacknowledged, PrefetchCalculator.prefetch(waiting, handlers, maxBytes, bytes));
  }

  /**
   * Decides the new prefetch.
   *
   * @param current the current prefetch; 0 if there is none yet
   */
  int decidePrefetch(int current) {
    decided = allowedPrefetch();
    if (current > 0 && decided > current && peakBytes >= 1) {
      // While the prefetch is being changed, the old and the new consumer both have messages.
      // Together they must not exceed the memory limit.
      long limit = (long) (2 * (double) maxBytes / peakBytes);
      decided = (int) Math.max(current, Math.min(decided, limit - current));
    }
    return decided;
  }

  /** Returns the part of a prefetch that was added for acknowledgements. A fixed limit has none. */
  int roomForAcks(int prefetch) {
    return prefetch == maxUnacknowledged ? 0 : ackBatch(prefetch);
  }

  /** Returns how many acknowledgements may be sent together. */
  int ackBatch(int prefetch) {
    // If the limit of unacknowledged messages is not higher than the number of handlers, a handler
    // is idle until the broker has received its acknowledgement. So each acknowledgement is sent at
    // once.
    return maxUnacknowledged <= handlers ? 1 : PrefetchCalculator.ackBatch(prefetch, handlers);
  }

  /**
   * Returns whether acknowledgements must be sent at once, because the broker may soon stop sending
   * messages.
   *
   * @param unused how many more messages the broker can send without an acknowledgement
   */
  boolean needsAcksNow(int unused) {
    return 2 * unused < waiting;
  }
}
