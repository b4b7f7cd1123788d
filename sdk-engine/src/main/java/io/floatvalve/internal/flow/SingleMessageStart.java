package io.floatvalve.internal.flow;

/**
 * Decides for how long a new consumer of a RabbitMQ quorum queue receives only one message at a
 * time. If a message crashes the process, the queue counts a delivery for all unacknowledged
 * messages. After repeated crashes they would reach the delivery limit together, and the good ones
 * would be dropped with the bad one. This class prevents that, except under a delivery limit of 1.
 *
 * <p>A clean restart also counts a delivery, so only a message that is delivered at least for the
 * third time suggests a crash. The consumer returns to its normal prefetch at the first message
 * with fewer deliveries, which is normally the very first one. Otherwise it returns after twice the
 * number of handlers plus 32 messages, because the bad message was in a handler and so is near the
 * head of the queue. With 16 handlers, that is 64 messages. From the fourth delivery on, a batch
 * consumer counts the messages of all its batches instead of the handlers. Restarts and kills raise
 * the count too, so it also returns after 10 seconds, unless these messages have been delivered
 * eight times. The delivery limit is then the greater danger.
 *
 * <p>The caller also returns to the normal prefetch if a handler hangs or a failed message stays
 * unacknowledged, because no other message could arrive then.
 *
 * <p>A consumer with a fixed prefetch does not start this way, because the first message would be
 * unacknowledged in addition to that prefetch. Nor does an ordered one, because a crash would move
 * its single message behind the other requeued ones.
 *
 * <p>Not thread-safe.
 */
public final class SingleMessageStart {
  private static final int SUSPECT_DELIVERY = 3;
  private static final int ENDANGERED_DELIVERY = 8;
  private static final int UNSENT_ACKNOWLEDGEMENTS = 32;
  private static final long MAX_NANOS = 10_000_000_000L;

  private final int calls;
  private final int inHandlers;
  private boolean active;
  private int received;
  private long firstNanos;
  private boolean endangered;

  /** For a consumer that runs {@code calls} handlers with {@code inHandlers} messages in all. */
  public SingleMessageStart(int calls, int inHandlers) {
    this.calls = calls;
    this.inHandlers = inHandlers;
  }

  public void setActive(boolean active) {
    this.active = active;
  }

  public boolean isActive() {
    return active;
  }

  /** Ends the single messages if their time is over, and returns true in that case. */
  public boolean endIfDue(long now) {
    boolean due = active && !endangered && received > 0 && now - firstNanos > MAX_NANOS;
    active &= !due;
    return due;
  }

  /** Records a message that the broker delivers for the {@code deliveryCount}th time. */
  public void received(int deliveryCount, long now) {
    if (received == 0) {
      firstNanos = now;
    }
    endangered = deliveryCount >= ENDANGERED_DELIVERY;
    // Whole batches are taken apart only after a further delivery, because that takes long.
    int suspects =
        2 * (deliveryCount == SUSPECT_DELIVERY ? calls : inHandlers) + UNSENT_ACKNOWLEDGEMENTS;
    active &= deliveryCount >= SUSPECT_DELIVERY && ++received <= suspects;
  }
}
