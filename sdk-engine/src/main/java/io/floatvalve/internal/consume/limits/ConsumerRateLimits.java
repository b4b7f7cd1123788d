package io.floatvalve.internal.consume.limits;

import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.rate.RateLimits;
import io.floatvalve.internal.spi.Ordering;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.Set;

/**
 * Applies the {@code rateLimit}s of a consumer to its messages. A limit can apply to each
 * partition, so this class also counts the partitions that it has seen.
 *
 * <p>A consumer should hold only about as many messages as its limit allows in a minute. For
 * example, with 100 messages an hour, the adapter prefetches for 2 of the 16 handlers. Otherwise
 * the messages would wait here for so long that RabbitMQ's consumer timeout could end the channel.
 * It cannot know how many others will use the same limit, so the manual tells those who share a low
 * one to set a {@code prefetch}.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class ConsumerRateLimits {
  private static final double HELD_SECONDS = 60;
  private static final long BEHIND_SINGLE_CALL_NANOS = 100_000_000;

  private final ConsumerSettings settings;
  private final RateLimits limits;
  private final double messagesPerSecond;
  private final double bytesPerSecond;
  private final Set<String> partitions = new HashSet<>();
  private final int usualInHandlers;
  private final Deque<InboundDelivery> singleCalls = new ArrayDeque<>(0);
  private long admittedNanos;

  public ConsumerRateLimits(ConsumerSettings settings, RateLimits limits, long now) {
    this.settings = settings;
    this.limits = limits;
    this.admittedNanos = now;
    this.messagesPerSecond = limits.messagesPerSecond();
    this.bytesPerSecond = limits.bytesPerSecond();
    double collected = messagesPerSecond * (settings.batchWait().toMillis() + 1) / 1e3;
    int held = heldOf(settings.maxInHandlers(), Math.min(settings.batchSize() - 1, collected));
    // From one message a second on, long calls can fill all handlers before a prefetch has grown.
    int calls = Math.min(settings.concurrency(), settings.maxInHandlers());
    this.usualInHandlers = messagesPerSecond < 1 ? held : Math.max(held, calls);
  }

  /** Returns how many messages are in handlers and the open batch, unless calls take minutes. */
  int usualInHandlers() {
    return usualInHandlers;
  }

  /** Returns the most messages that may wait although they could start. */
  int maxPrefetch() {
    return heldOf(settings.maxPrefetch(), 0);
  }

  private int heldOf(int messages, double further) {
    double held = Math.ceil(messagesPerSecond * HELD_SECONDS + further);
    return settings.prefetch() > 0 ? messages : (int) Math.min(messages, held);
  }

  /**
   * Returns how long to wait before looking behind the messages that wait for their keys. If they
   * are many, that is useful only once the limit would let another message start.
   */
  long nanosUntilLookingBehind(int blocked, long now) {
    return settings.ordering() != Ordering.BY_KEY || blocked < messagesWithin(HELD_SECONDS)
        ? 0
        : Math.max(0, admittedNanos + (long) intervalNanos() - now);
  }

  /** Returns the time between two messages under a limit on messages; 0 without one. */
  private double intervalNanos() {
    return 1e9 / messagesWithin(1);
  }

  public boolean isEmpty() {
    return limits.isEmpty();
  }

  /**
   * Returns 0 if the message may start now, and then counts it.
   *
   * @param missedNanos for how long its batch has missed turns: see {@link BatchTurns}
   */
  public long nanosUntilAdmitted(InboundDelivery d, long missedNanos, long now) {
    if (limits.isEmpty()) {
      return 0;
    }
    if (!singleCalls.isEmpty() && singleCalls.peek() != d) {
      return BEHIND_SINGLE_CALL_NANOS;
    }
    String partition = limits.dependOnPartition() ? partitionOf(d) : "";
    long wait = limits.nanosUntilAdmitted(d, d.received().size(), partition, missedNanos, now);
    if (wait == 0) {
      admittedNanos = now;
    }
    return wait;
  }

  /** Lets the single call of a failed batch go before all messages that ask later. */
  public void enqueueSingleCall(InboundDelivery d) {
    singleCalls.add(d);
  }

  /** The caller must then wake those that wait behind it. */
  public void removeSingleCall(InboundDelivery d, long now) {
    limits.batchStarts(now);
    singleCalls.remove(d);
  }

  RateLimits limits() {
    return limits;
  }

  /** Names the partition as publishers do, which may share the rate limit. */
  private String partitionOf(InboundDelivery d) {
    String name = d.source() + '#' + d.received().partitionIndex();
    partitions.add(name);
    return name;
  }

  /** Returns how many messages the limits allow in this time, in all partitions together. */
  double messagesWithin(double seconds) {
    return messagesPerSecond * inAllPartitions(seconds);
  }

  double bytesWithin(double seconds) {
    return bytesPerSecond * inAllPartitions(seconds);
  }

  /** Returns the time in which the limits allow one such message; 0 without a limit. */
  double nanosFor(InboundDelivery d) {
    return isEmpty()
        ? 0
        : 1e9 * Math.max(1 / messagesWithin(1), d.received().size() / bytesWithin(1));
  }

  private double inAllPartitions(double seconds) {
    return seconds * Math.max(1, partitions.size());
  }
}
