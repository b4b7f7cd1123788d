package io.floatvalve.internal.consume;

import io.floatvalve.internal.util.MemoryLimit;
import java.util.HashSet;
import java.util.Set;

/**
 * Lets consumers of large messages use the part of a small heap that is meant for consumers which
 * the application does not have.
 *
 * <p>In a small heap, the default {@code memoryLimit} is low enough for ten consumers to fill
 * theirs at once. With large messages, it would leave most handlers idle. So the limit of such a
 * consumer rises to what its handlers need, as long as all limits together stay within a quarter of
 * the heap. For example, the default is 4 MiB in a heap of 128 MiB. With 16 handlers and messages
 * of 1 MiB, one or two consumers get 16 MiB each, four get 8 MiB, and eight or more stay at 4 MiB.
 * Thread-safe.
 */
final class SharedHeap {
  private final long sharedBytes = Runtime.getRuntime().maxMemory() / 4;
  private final Set<Share> shares = new HashSet<>();

  synchronized void add(Share share) {
    shares.add(share);
    divide();
  }

  synchronized void remove(Share share) {
    shares.remove(share);
    divide();
  }

  private synchronized void divide() {
    long spare = sharedBytes - shares.stream().mapToLong(each -> each.limit.bytes()).sum();
    long inNeed = shares.stream().filter(each -> each.needed > each.limit.bytes()).count();
    long extra = Math.max(0, spare) / Math.max(1, inNeed);
    shares.forEach(each -> each.bytes = Math.min(each.needed, each.limit.bytes() + extra));
  }

  /** The current memory limit of one consumer. It can rise once it has been added. */
  static final class Share {
    private final SharedHeap heap;
    private final MemoryLimit limit;
    private final int maxInHandlers;
    private volatile long needed; // never falls, so that the prefetch does not swing
    private volatile long bytes;

    Share(SharedHeap heap, MemoryLimit limit, int maxInHandlers) {
      this.heap = heap;
      this.limit = limit;
      this.maxInHandlers = maxInHandlers;
      this.needed = limit.bytes();
      this.bytes = limit.bytes();
    }

    /** Records the size of a polled message. The caller holds the engine's lock. */
    void record(int messageBytes) {
      long forAllHandlers = Math.min(limit.unscaled(), (long) messageBytes * maxInHandlers);
      if (forAllHandlers > needed) {
        needed = forAllHandlers;
        heap.divide();
      }
    }

    long bytes() {
      return bytes;
    }
  }
}
