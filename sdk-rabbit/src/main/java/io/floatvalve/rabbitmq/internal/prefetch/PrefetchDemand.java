package io.floatvalve.rabbitmq.internal.prefetch;

import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides which prefetch count a channel should have, and whether a change is worth replacing its
 * consumer. {@link PrefetchSwitcher} carries the change out. This class also says how many
 * acknowledgements form a batch, and when they must be sent at once.
 *
 * <p>Normally, the prefetch is the lowest of three values: what {@link PrefetchCalculator}
 * calculates for the number of messages that should wait, the limit of unacknowledged messages, and
 * the number of messages that fit into twice the memory limit. For example, if the calculation
 * gives 120, but messages have 1 MiB and the memory limit is 32 MiB, the prefetch is 64. A change
 * also allows for the messages that earlier consumers of the channel still have, because the broker
 * counts each consumer separately.
 *
 * <p>If replacing the consumer is costly, as with a single active consumer, the prefetch starts
 * higher, grows in large steps, and falls only to protect the memory. For an ordered consumer of a
 * quorum queue, {@link OrderedDemand} decides.
 *
 * <p>Not thread-safe.
 */
public final class PrefetchDemand {
  /**
   * The prefetch is changed only by this fraction or more, because each change replaces the
   * consumer.
   */
  public static final double RESIZE_BY = 0.25;

  // If a change is costly, this many times the wanted messages may wait, up to the maximum.
  private static final int COSTLY_RAISE_FACTOR = 8;
  private static final int MAX_COSTLY_RAISE = 30_000;

  private final int handlers;
  private final int maxWaiting;
  private final int constant;
  private final LongSupplier maxBytes;
  // The estimated size of the largest messages; 0 before the first message.
  private double peakBytes;
  private boolean sizeKnown;
  // How many messages should wait for a handler; 0 until `setWaiting` is called.
  private int waiting;
  // The waiting messages that the engine has polled. They may stay for long.
  private int blocked;
  private long blockedBytes;
  private int maxUnacknowledged = Integer.MAX_VALUE;
  private int ceiling = PrefetchCalculator.MAX_PREFETCH;
  private int lastWanted; // when the newest consumer was started

  /**
   * Creates the object for one consumer.
   *
   * @param handlers how many handlers can run at the same time
   * @param maxWaiting the most messages that wait although they could start
   * @param constant the {@link PrefetchPlan#constant}
   * @param maxBytes the current memory limit, in bytes
   */
  public PrefetchDemand(int handlers, int maxWaiting, int constant, LongSupplier maxBytes) {
    this.handlers = handlers;
    this.maxWaiting = maxWaiting;
    this.constant = constant;
    this.maxBytes = maxBytes;
  }

  /** Returns the estimated size of the largest messages, or null before the first message. */
  public @Nullable Double peakBytes() {
    return sizeKnown ? peakBytes : null;
  }

  /** Begins with the {@link #peakBytes} of an earlier channel. */
  public void continueWith(@Nullable Double earlierPeakBytes) {
    sizeKnown = earlierPeakBytes != null;
    peakBytes = earlierPeakBytes == null ? 0 : earlierPeakBytes;
  }

  /**
   * Updates the estimated message size after a message has arrived. Returns whether the message is
   * the first, or much larger than expected.
   */
  public boolean updateMessageSize(int size) {
    boolean grows = !sizeKnown || size > 2 * peakBytes;
    peakBytes = sizeKnown ? PrefetchCalculator.updatePeakBytes(peakBytes, size) : size;
    sizeKnown = true;
    return grows;
  }

  /** Sets how many messages should wait for a handler, and how many of them are blocked now. */
  public void setWaiting(int waiting, int blocked, long blockedBytes) {
    this.waiting = waiting;
    this.blocked = blocked;
    this.blockedBytes = blockedBytes;
  }

  public void limitUnacknowledged(int messages) {
    maxUnacknowledged = messages;
  }

  /** Sets the value of the {@link PrefetchCeiling}. A prefetch of the application may exceed it. */
  public void setCeiling(int messages) {
    ceiling = messages;
  }

  private int belowCeiling(int prefetch) {
    return isLimited() ? prefetch : Math.min(prefetch, ceiling);
  }

  boolean isLimited() {
    return maxUnacknowledged != Integer.MAX_VALUE;
  }

  /** Returns the prefetch that would suit the handlers now, whatever the size of the messages. */
  int wanted() {
    return wanted(waiting);
  }

  /** Like {@link #wanted()}, without the space for a batch of acknowledgements. */
  int needed() {
    return waiting + handlers;
  }

  int handlers() {
    return handlers;
  }

  int blocked() {
    return blocked;
  }

  private int wanted(int messages) {
    return Math.min(maxUnacknowledged, PrefetchCalculator.prefetch(messages, handlers));
  }

  /** Returns how many messages fit into twice the memory limit. Blocked ones have a known size. */
  private int fitting(double bytes) {
    return (int)
        Math.max(1, blocked + (2.0 * maxBytes.getAsLong() - blockedBytes) / Math.max(1, bytes));
  }

  int fitting() {
    return fitting(sizeKnown || isLimited() ? peakBytes : PrefetchCalculator.ASSUMED_BYTES);
  }

  /** Returns the prefetch of the first consumer; 0 before {@link #setWaiting} is called. */
  int first(boolean high) {
    if (waiting == 0) {
      return 0;
    }
    lastWanted = wanted(waiting);
    if (!high) {
      return Math.min(belowCeiling(lastWanted), fitting());
    }
    int messages =
        isLimited() ? maxWaiting : PrefetchCalculator.fixedWaiting(waiting, maxWaiting, handlers);
    return Math.min(belowCeiling(wanted(messages)), fitting(peakBytes));
  }

  /** Returns the prefetch if it cannot change; 0 before {@link #setWaiting} is called. */
  int constant() {
    if (waiting == 0) {
      return 0;
    }
    return isLimited() ? wanted(maxUnacknowledged) : constant;
  }

  /**
   * Returns the prefetch of a consumer that must now replace the current one, or 0.
   *
   * @param current the prefetch of the current consumer
   * @param draining how many messages of replaced consumers are unacknowledged
   * @param unused how many more messages the current consumer may receive
   */
  int next(int current, int draining, int unused) {
    int wanted = belowCeiling(wanted(waiting));
    int total = Math.min(wanted, fitting());
    int next =
        total < current
            ? lowered(total, current, unused > total ? 0 : draining, wanted < current)
            : raised(total, current, draining, wanted > lastWanted);
    if (next > 0) {
      lastWanted = wanted;
    }
    return next;
  }

  /**
   * The new consumer receives further messages at once, so those of earlier ones must be few,
   * unless the current one could receive even more.
   */
  private int lowered(int total, int current, int draining, boolean asked) {
    boolean worthIt = asked || total < (1 - RESIZE_BY) * current;
    return worthIt && draining - blocked <= Math.max(handlers, current - total)
        ? Math.max(Math.min(total, handlers), total - blocked)
        : 0;
  }

  /**
   * Blocked messages stay with their replaced consumer, so the new one gets the rest of the total.
   * When they have drained, another change makes up for them. That one does not subtract the
   * messages of the current consumer, because the changes would never end.
   */
  private int raised(int total, int current, int draining, boolean asked) {
    int missing = total - current - draining;
    if (missing <= 0 || (!asked && draining > 0 && missing < RESIZE_BY * (total - blocked))) {
      return 0;
    }
    int staying = Math.min(blocked, asked ? draining + current : draining);
    int next = Math.min(total - staying, fitting() - draining - current);
    return next > 0 && next + staying > current + Math.min(blocked, draining) ? next : 0;
  }

  /**
   * Like {@link #next}, if changes are costly: raises in large steps, and lowers only for the
   * memory.
   */
  int nextIfCostly(int current, int draining) {
    if (fitting() < current / 2) {
      return draining == 0 ? fitting() : 0;
    }
    int high = wanted(Math.max(waiting, Math.min(MAX_COSTLY_RAISE, COSTLY_RAISE_FACTOR * waiting)));
    // The current consumer keeps its messages, so they count for the ceiling and the memory.
    int next = Math.min(high, belowCeiling(fitting()) - current) - draining;
    boolean tooSmall = Math.min(maxUnacknowledged, waiting + handlers) > current + draining;
    return tooSmall && next > (1 + RESIZE_BY) * current ? next : 0;
  }

  /** Returns whether this much unused prefetch is far more than {@code startable} messages need. */
  boolean isExcessive(int unused, int startable) {
    return unused > 2 * wanted(blocked > 0 ? waiting : startable);
  }

  /** Returns the part of a prefetch that was added for acknowledgements. A fixed limit has none. */
  public int reservedForAcks(int prefetch) {
    return prefetch == maxUnacknowledged ? 0 : ackBatch(prefetch);
  }

  /** Returns how many acknowledgements may be sent together. */
  public int ackBatch(int prefetch) {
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
  public boolean needsAcksNow(int unused) {
    return 2 * unused < Math.max(1, waiting - blocked);
  }

  /** Describes the values from which the prefetch is calculated. */
  @Override
  public String toString() {
    return "%d messages should wait for %d handlers, %d are blocked, and %d fit into the memory"
            .formatted(waiting, handlers, blocked, fitting())
        + (isLimited() ? "; at most " + maxUnacknowledged + " may be unacknowledged" : "");
  }
}
