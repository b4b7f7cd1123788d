package io.floatvalve.internal.memory;

import java.util.Set;
import java.util.function.Consumer;

/**
 * Decides how many bytes of messages one consumer may hold.
 *
 * <p>The default limit is low enough for ten consumers to fill theirs at once. With large messages,
 * that would leave most handlers idle. So such consumers share what the limits of all consumers
 * leave of their quarter, and at least an eighth of the heap.
 *
 * <p>For example, the default is 4 MiB in a heap of 128 MiB. With 16 handlers and messages of 1
 * MiB, one consumer gets 16 MiB beside any number of idle ones, and four get 8 MiB each.
 */
public final class ConsumerMemory {
  /** Of the heap. It can always be borrowed, because idle consumers do not use their limits. */
  private static final Fraction MIN_SPARE = new Fraction(1, 8);

  /** Of what the application holds from a pull consumer; see {@link #recordPulled}. */
  private static final Fraction PULL_AHEAD = new Fraction(1, 4);

  private final HeapBudget budget;
  final MemoryLimit limit;
  private final int maxInHandlers;
  private volatile long bytes;

  // These never fall, so that the prefetch does not swing.
  private volatile long needed;
  private volatile long pulled;

  public ConsumerMemory(HeapBudget budget, MemoryLimit limit, int maxInHandlers) {
    this.budget = budget;
    this.limit = limit;
    this.maxInHandlers = maxInHandlers;
    this.needed = limit.bytes();
    this.bytes = limit.bytes();
  }

  public void open(Consumer<String> warn) {
    synchronized (budget) {
      budget.consumers.add(this);
      divide();
      budget.warnIfTooSmall(warn);
    }
  }

  public void close() {
    synchronized (budget) {
      budget.consumers.remove(this);
      divide();
    }
  }

  /** Records the size of a polled message. The caller holds the consumer's lock. */
  public void record(int messageBytes) {
    long forAllHandlers = Math.min(limit.unscaled(), (long) messageBytes * maxInHandlers);
    if (forAllHandlers > needed) {
      needed = forAllHandlers;
      divide();
    }
  }

  /**
   * Records what the application holds from a pull consumer. The limit stays ahead of that in any
   * heap, because the application may need more messages before it acknowledges one.
   */
  public void recordPulled(long heldBytes) {
    pulled = Math.max(pulled, Math.min(limit.unscaled(), heldBytes + PULL_AHEAD.of(heldBytes)));
  }

  public long bytes() {
    return Math.max(bytes, pulled);
  }

  private void divide() {
    synchronized (budget) {
      Set<ConsumerMemory> all = budget.consumers;
      long left = HeapBudget.QUARTER.of(budget.heap) - sumOfLimits(all);
      long spare = Math.max(MIN_SPARE.of(budget.heap), left);
      long inNeed = all.stream().filter(each -> each.needed > each.limit.bytes()).count();
      long extra = spare / Math.max(1, inNeed);
      all.forEach(each -> each.bytes = Math.min(each.needed, each.limit.bytes() + extra));
    }
  }

  static long sumOfLimits(Set<ConsumerMemory> consumers) {
    return consumers.stream().mapToLong(each -> each.limit.bytes()).sum();
  }
}
