package io.floatvalve.internal.util;

import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntUnaryOperator;

/**
 * Divides the heap between the publishers and consumers that have no {@code memoryLimit} from the
 * application. Publishers share one quarter of it, and consumers another. Thread-safe.
 */
public final class HeapBudget {
  private static final AtomicLong PUBLISHED_IN_PROCESS = new AtomicLong();

  /** Smaller changes are not counted, so that busy publishers do not contend for the counter. */
  private static final long STEP_BYTES = 16 << 10;

  private final long heap;
  private final IntUnaryOperator padding;
  private final AtomicLong published;
  private final AtomicLong blocked = new AtomicLong();
  private final AtomicLong copied = new AtomicLong();
  private final SharedPayloads publishedPayloads = new SharedPayloads();
  private final SharedPayloads blockedPayloads = new SharedPayloads();
  private final Set<OfPublisher> publishers = new HashSet<>(); // guarded by this
  private final Set<OfConsumer> consumers = new HashSet<>(); // guarded by this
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

  public OfPublisher forPublisher(MemoryLimit limit) {
    return new OfPublisher(limit);
  }

  public OfConsumer forConsumer(MemoryLimit limit, int maxInHandlers) {
    return new OfConsumer(limit, maxInHandlers);
  }

  /** A load test does not reveal that, because only an outage fills all limits. */
  private void warnIfTooSmall(Consumer<String> warn) {
    long shared = 0;
    long sum = limitsOfConsumers();
    for (OfPublisher each : publishers) {
      shared += each.limit.isDefault() ? each.limit.bytes() : 0;
      sum += each.limit.isDefault() ? 0 : each.limit.bytes();
    }
    sum += Math.min(shared, heap / 4);
    if (sum > heap && !warned) {
      warned = true;
      warn.accept(
          "The memory limits of the publishers and consumers add up to at least "
              + (sum >> 20)
              + " MiB, but the heap has only "
              + (heap >> 20)
              + " MiB. If they all fill up in an outage, the process runs out of memory. Set a"
              + " lower memoryLimit for each of them");
    }
  }

  private long limitsOfConsumers() {
    return consumers.stream().mapToLong(each -> each.limit.bytes()).sum();
  }

  private synchronized void divide() {
    long spare = Math.max(heap / 8, heap / 4 - limitsOfConsumers());
    long inNeed = consumers.stream().filter(each -> each.needed > each.limit.bytes()).count();
    long extra = spare / Math.max(1, inNeed);
    consumers.forEach(each -> each.bytes = Math.min(each.needed, each.limit.bytes() + extra));
  }

  /**
   * A publisher may use eight ninths of what the others leave of their quarter, so a stuck one
   * never takes it all. A caller that can wait leaves a sixteenth of the heap to those that cannot.
   *
   * <p>For example, the callers of a stuck publisher wait at 43 MiB in a heap of 256 MiB. Those of
   * a second one then wait at 5 MiB, or get {@code NotSent} at 19 MiB if they must not block.
   * Guarded by the publisher's lock, except {@link #open} and {@link #close}.
   */
  public final class OfPublisher {
    private final MemoryLimit limit;
    private long counted;
    private long countedCopies;

    private OfPublisher(MemoryLimit limit) {
      this.limit = limit;
    }

    public void open(Consumer<String> warn) {
      synchronized (HeapBudget.this) {
        publishers.add(this);
        warnIfTooSmall(warn);
      }
    }

    public void close() {
      synchronized (HeapBudget.this) {
        publishers.remove(this);
      }
    }

    /** Records the bytes that queued and unconfirmed messages need now. */
    public void setUsed(long bytes) {
      long rounded = bytes / STEP_BYTES * STEP_BYTES;
      if (rounded != counted && limit.isDefault()) {
        published.addAndGet(rounded - counted);
        counted = rounded;
      }
    }

    /**
     * Counts what a payload really takes of the heap: only once if several messages have the same
     * array, and with its padding. That is not worth the work for a few small messages.
     *
     * @return whether {@link #release} must follow
     */
    public boolean tryShare(byte[] payload) {
      if (!limit.isDefault() || counted + payload.length <= heap / 1024) {
        return false;
      }
      correct(
          publishedPayloads.add(payload) > 0
              ? -payload.length
              : padding.applyAsInt(payload.length));
      return true;
    }

    public void release(byte[] payload) {
      correct(
          publishedPayloads.remove(payload) > 0
              ? payload.length
              : -padding.applyAsInt(payload.length));
    }

    private void correct(long bytes) {
      if (bytes != 0) {
        published.addAndGet(bytes);
      }
    }

    /** Records the bytes of which the client library holds a copy, also after their timeout. */
    public void setCopied(long bytes) {
      long rounded = bytes / STEP_BYTES * STEP_BYTES;
      if (rounded != countedCopies && limit.isDefault()) {
        copied.addAndGet(rounded - countedCopies);
        countedCopies = rounded;
      }
    }

    /**
     * Returns whether a message for which {@link #tryShare} was true may be sent. The copies are in
     * direct memory, which is by default as large as the heap. A publisher that must wait has
     * unconfirmed messages, so their confirms make it ask again.
     */
    public boolean mayCopy(long unconfirmedBytes) {
      return unconfirmedBytes <= heap / 512 || copied.get() < heap / 4;
    }

    /**
     * Returns how many bytes the publisher may use now.
     *
     * @param unavailable the bytes that wait for an unavailable partition. A little more always
     *     fits, so that the other partitions continue
     */
    public long bytes(boolean callerCanWait, long unavailable) {
      if (!limit.isDefault()) {
        return limit.bytes();
      }
      long others = usedByOthers();
      long share = (heap / 16 * (callerCanWait ? 3 : 4) - others) / 9 * 8;
      if (!callerCanWait) {
        // Otherwise a short burst over several publishers would be rejected.
        share = Math.max(share, Math.min(heap / 16, heap / 8 * 3 - others));
      }
      return Math.min(limit.bytes(), Math.max(unavailable + heap / 512, share));
    }

    /** Returns the bytes of the other publishers with which this one shares the heap. */
    public long usedByOthers() {
      return limit.isDefault() ? Math.max(0, published.get() - counted) : 0;
    }

    /** Adds the payload of a caller that begins to wait for space. */
    public void addBlocked(byte[] payload) {
      blocked.addAndGet(payload.length - blockedPayloads.add(payload));
    }

    public void removeBlocked(byte[] payload) {
      blocked.addAndGet(blockedPayloads.remove(payload) - payload.length);
    }

    /** Returns the share of the heap that the waiting callers of all publishers hold. */
    public double blockedShare() {
      return (double) blocked.get() / heap;
    }
  }

  /**
   * The default of a consumer is low enough for ten of them to fill theirs at once. With large
   * messages, that would leave most handlers idle. So such consumers share what the limits of all
   * consumers leave of their quarter, and at least an eighth of the heap.
   *
   * <p>For example, the default is 4 MiB in a heap of 128 MiB. With 16 handlers and messages of 1
   * MiB, one consumer gets 16 MiB beside any number of idle ones, and four get 8 MiB each.
   */
  public final class OfConsumer {
    private final MemoryLimit limit;
    private final int maxInHandlers;
    private volatile long bytes;

    // These never fall, so that the prefetch does not swing.
    private volatile long needed;
    private volatile long pulled;

    private OfConsumer(MemoryLimit limit, int maxInHandlers) {
      this.limit = limit;
      this.maxInHandlers = maxInHandlers;
      this.needed = limit.bytes();
      this.bytes = limit.bytes();
    }

    public void open(Consumer<String> warn) {
      synchronized (HeapBudget.this) {
        consumers.add(this);
        divide();
        warnIfTooSmall(warn);
      }
    }

    public void close() {
      synchronized (HeapBudget.this) {
        consumers.remove(this);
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
      pulled = Math.max(pulled, Math.min(limit.unscaled(), heldBytes + heldBytes / 4));
    }

    public long bytes() {
      return Math.max(bytes, pulled);
    }
  }
}
