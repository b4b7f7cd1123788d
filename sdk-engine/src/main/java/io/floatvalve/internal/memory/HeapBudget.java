package io.floatvalve.internal.memory;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;

/**
 * Counts what the publishers and consumers take of the heap, and warns if their limits exceed it.
 * {@link PublisherMemory} and {@link ConsumerMemory} decide how much each of them gets.
 * Thread-safe.
 *
 * <p>The warning counts a consumer's limit twice, because handlers that hang before a backlog fill
 * two buffers on either broker. It leaves out the third one on RabbitMQ, which fills only with
 * waiting retries. Counting it would warn about a service with ten consumers, four publishers and
 * default settings, which fits into 128 MB in an outage.
 */
public final class HeapBudget {
  private static final AtomicLong PUBLISHED_IN_PROCESS = new AtomicLong();

  private static final int BUFFERS_OF_A_CONSUMER = 2;

  /** Publishers share one, and consumers another, so that the application keeps half the heap. */
  static final Fraction QUARTER = new Fraction(1, 4);

  final long heap;
  final IntUnaryOperator padding;
  final AtomicLong published; // the bytes of queued and unconfirmed messages
  final AtomicLong blocked = new AtomicLong(); // those of callers that wait for space
  final AtomicLong copied = new AtomicLong(); // those that the client library has copied
  final SharedPayloads publishedPayloads = new SharedPayloads();
  final SharedPayloads blockedPayloads = new SharedPayloads();
  final Set<PublisherMemory> publishers = new HashSet<>(); // guarded by this
  final Set<ConsumerMemory> consumers = new HashSet<>(); // guarded by this
  private boolean warned; // guarded by this

  /** Creates the budget of one {@code Messaging}. Its publishers share with the whole process. */
  public HeapBudget() {
    this(Runtime.getRuntime().maxMemory(), PUBLISHED_IN_PROCESS, ArrayPadding::inThisJvm);
  }

  /**
   * Creates a budget for an imagined heap of G1, and counts the bytes of its publishers as given.
   */
  public HeapBudget(long heap, AtomicLong published) {
    this(heap, published, ArrayPadding::withG1);
  }

  private HeapBudget(long heap, AtomicLong published, IntUnaryOperator padding) {
    this.heap = heap;
    this.padding = padding;
    this.published = published;
  }

  /**
   * A load test does not reveal limits that are too high, because only an outage fills them all.
   * The caller holds the monitor of this object.
   */
  void warnIfTooSmall(Consumer<String> warn) {
    long shared = 0;
    long sum = BUFFERS_OF_A_CONSUMER * ConsumerMemory.sumOfLimits(consumers);
    for (PublisherMemory each : publishers) {
      shared += each.limit.isDefault() ? each.limit.bytes() : 0;
      sum += each.limit.isDefault() ? 0 : each.limit.bytes();
    }
    sum += Math.min(shared, QUARTER.of(heap));
    if (sum > heap && !warned) {
      warned = true;
      warn.accept(
          "The publishers and consumers can hold at least "
              + (sum >> 20)
              + " MiB, because a consumer can hold twice its memoryLimit or more, but the heap has only "
              + (heap >> 20)
              + " MiB. If they all fill up in an outage, the process runs out of memory. Set a"
              + " lower memoryLimit for each of them");
    }
  }
}
