package io.floatvalve.internal.memory;

import java.util.function.Consumer;

/**
 * Decides how many bytes of messages one publisher may hold. A {@code memoryLimit} from the
 * application applies as it is. All other publishers of the process share a part of the heap, and
 * each may use most of what the others leave of it. {@link #bytes} has the formula.
 *
 * <p>For example, the callers of a stuck publisher wait at 43 MiB in a heap of 256 MiB. Those of a
 * second one then wait at 5 MiB, or get {@code NotSent} at 19 MiB if they must not block. Guarded
 * by the publisher's lock, except {@link #open} and {@link #close}.
 */
public final class PublisherMemory {
  /** Of the heap, for all publishers. Callers that can wait leave space for those that cannot. */
  private static final Fraction WAITING_TOTAL = new Fraction(3, 16);

  /** Of the heap. A caller that cannot wait may use the publishers' whole quarter. */
  private static final Fraction TOTAL = new Fraction(4, 16);

  /** Of what the others leave, so that a stuck publisher never takes it all. */
  private static final Fraction SHARE = new Fraction(8, 9);

  /** Of the heap. Without it, a short burst over several publishers would be rejected. */
  static final Fraction BURST = new Fraction(1, 16);

  /** Of the heap, for all publishers with their bursts, so that many of them cannot fill it. */
  private static final Fraction BURST_TOTAL = new Fraction(3, 8);

  /** Of the heap. So much always fits, so that stuck publishers do not stop a healthy one. */
  private static final Fraction MINIMUM = new Fraction(1, 512);

  /** Of direct memory, which is by default as large as the heap, for the client's copies. */
  private static final Fraction COPIES_TOTAL = new Fraction(1, 4);

  /** Of the heap. For less, counting the payloads exactly is not worth the work. */
  private static final Fraction NEGLIGIBLE = new Fraction(1, 1024);

  /** Smaller changes are not counted, so that busy publishers do not contend for the counter. */
  private static final long STEP_BYTES = 16 << 10;

  private final HeapBudget budget;
  private final long heap;
  final MemoryLimit limit;
  private long counted;
  private long countedCopies;

  public PublisherMemory(HeapBudget budget, MemoryLimit limit) {
    this.budget = budget;
    this.heap = budget.heap;
    this.limit = limit;
  }

  /** Returns a new bound for the outcomes that wait for their callbacks. */
  public CallbackBacklog newCallbackBacklog() {
    return new CallbackBacklog(limit.bytes(), heap);
  }

  public void open(Consumer<String> warn) {
    synchronized (budget) {
      budget.publishers.add(this);
      budget.warnIfTooSmall(warn);
    }
  }

  public void close() {
    synchronized (budget) {
      budget.publishers.remove(this);
    }
  }

  /** Records the bytes that queued and unconfirmed messages need now. */
  public void setUsed(long bytes) {
    long rounded = bytes / STEP_BYTES * STEP_BYTES;
    if (rounded != counted && limit.isDefault()) {
      budget.published.addAndGet(rounded - counted);
      counted = rounded;
    }
  }

  /**
   * Counts what a payload really takes of the heap: only once if several messages have the same
   * array, and with its padding.
   *
   * @return whether {@link #release} must follow
   */
  public boolean tryShare(byte[] payload) {
    if (!limit.isDefault() || counted + payload.length <= NEGLIGIBLE.of(heap)) {
      return false;
    }
    correct(
        budget.publishedPayloads.add(payload) > 0
            ? -payload.length
            : budget.padding.applyAsInt(payload.length));
    return true;
  }

  public void release(byte[] payload) {
    correct(
        budget.publishedPayloads.remove(payload) > 0
            ? payload.length
            : -budget.padding.applyAsInt(payload.length));
  }

  private void correct(long bytes) {
    if (bytes != 0) {
      budget.published.addAndGet(bytes);
    }
  }

  /** Records the bytes of which the client library holds a copy, also after their timeout. */
  public void setCopied(long bytes) {
    long rounded = bytes / STEP_BYTES * STEP_BYTES;
    if (rounded != countedCopies && limit.isDefault()) {
      budget.copied.addAndGet(rounded - countedCopies);
      countedCopies = rounded;
    }
  }

  /**
   * Returns whether a message for which {@link #tryShare} was true may be sent. A publisher that
   * must wait has unconfirmed messages, so their confirms make it ask again.
   */
  public boolean mayCopy(long unconfirmedBytes) {
    return unconfirmedBytes <= MINIMUM.of(heap) || budget.copied.get() < COPIES_TOTAL.of(heap);
  }

  /**
   * Returns how many bytes the publisher may use now.
   *
   * @param unavailable the bytes that wait for an unavailable partition. A little more always fits,
   *     so that the other partitions continue
   */
  public long bytes(boolean callerCanWait, long unavailable) {
    if (!limit.isDefault()) {
      return limit.bytes();
    }
    long others = usedByOthers();
    long total = callerCanWait ? WAITING_TOTAL.of(heap) : TOTAL.of(heap);
    long share = SHARE.of(total - others);
    if (!callerCanWait) {
      share = Math.max(share, Math.min(BURST.of(heap), BURST_TOTAL.of(heap) - others));
    }
    return Math.min(limit.bytes(), Math.max(unavailable + MINIMUM.of(heap), share));
  }

  /** Returns the bytes of the other publishers with which this one shares the heap. */
  public long usedByOthers() {
    return limit.isDefault() ? Math.max(0, budget.published.get() - counted) : 0;
  }

  /** Adds the payload of a caller that begins to wait for space. */
  public void addBlocked(byte[] payload) {
    budget.blocked.addAndGet(payload.length - budget.blockedPayloads.add(payload));
  }

  public void removeBlocked(byte[] payload) {
    budget.blocked.addAndGet(budget.blockedPayloads.remove(payload) - payload.length);
  }

  /** Returns the share of the heap that the waiting callers of all publishers hold. */
  public double blockedShare() {
    return (double) budget.blocked.get() / heap;
  }
}
