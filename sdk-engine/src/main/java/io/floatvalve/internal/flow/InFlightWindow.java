package io.floatvalve.internal.flow;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Stores the messages that were sent on a channel and are not confirmed yet, so that a confirm can
 * find its message by the sequence number. Confirms may arrive in any order.
 *
 * <p>It enforces fixed limits on the number and the total size of these messages. The lower limit
 * that adapts to the broker is calculated by {@link ConfirmWindow}. Not thread-safe.
 */
public final class InFlightWindow<E> {
  /*
   * The messages are in a ring array. The index is the sequence number modulo the array length, so
   * a message is found without hashing, and adding one allocates nothing.
   *
   * `limit` and `byteLimit` apply to the unconfirmed messages. A message that is larger than
   * `byteLimit` is accepted if there is no other one.
   *
   * `span` limits the difference between the next sequence number and the oldest unconfirmed one.
   * It is four times the limit, so that one late confirm does not stop the publisher.
   *
   * The array begins small and doubles when needed, so a high limit uses memory only when it is
   * reached.
   */
  static final long FULL = -1;
  private static final int FIRST_RING = 64;

  private @Nullable Object[] ring;
  private int[] sizes;
  private int mask;
  private final int limit;
  private final int span;
  private final long byteLimit;
  private long oldest = 1;
  private long next = 1;
  private int size;
  private long bytes;

  /**
   * Creates an empty window.
   *
   * @param limit the maximum number of messages, from 1 to 2^20
   * @param byteLimit the maximum total size of the payloads, at least 1
   */
  public InFlightWindow(int limit, long byteLimit) {
    this.byteLimit = byteLimit;
    this.limit = limit;
    span = limit * 4;
    int length = Math.min(FIRST_RING, Integer.highestOneBit(span * 2 - 1));
    ring = new @Nullable Object[length];
    sizes = new int[length];
    mask = length - 1;
  }

  /** Returns whether a message with this payload size can be added now. */
  public boolean hasSpace(int entryBytes) {
    return size < limit && next - oldest < span && (size == 0 || bytes + entryBytes <= byteLimit);
  }

  /** Adds a message. Returns its sequence number, or {@link #FULL} if there is no space. */
  public long tryAdd(E entry, int entryBytes) {
    if (!hasSpace(entryBytes)) {
      return FULL;
    }
    if (next - oldest == ring.length) {
      enlargeRing();
    }
    int slot = (int) next & mask;
    ring[slot] = entry;
    sizes[slot] = entryBytes;
    size++;
    bytes += entryBytes;
    return next++;
  }

  /** Removes and returns a message, or returns null if it is not in the window. */
  public @Nullable E remove(long sequence) {
    E entry = get(sequence);
    if (entry == null) {
      return null;
    }
    int slot = (int) sequence & mask;
    ring[slot] = null;
    bytes -= sizes[slot];
    size--;
    if (sequence == oldest) {
      updateOldest();
    }
    return entry;
  }

  /**
   * Removes and returns the oldest message. Returns null if the window is empty, or if the sequence
   * number of that message is above {@code upTo}.
   */
  public @Nullable E removeOldest(long upTo) {
    return oldest <= upTo ? remove(oldest) : null;
  }

  /** Returns a message, or null if it is not in the window. */
  @SuppressWarnings("unchecked") // only tryAdd writes entries
  public @Nullable E get(long sequence) {
    return sequence < oldest || sequence >= next ? null : (E) ring[(int) sequence & mask];
  }

  /** Returns the sequence number of the oldest message, or {@link #next} if the window is empty. */
  public long oldest() {
    return oldest;
  }

  /** Returns the sequence number that the next message will get. */
  public long next() {
    return next;
  }

  /** Returns the maximum difference between {@link #next} and {@link #oldest}. */
  public int span() {
    return span;
  }

  public int size() {
    return size;
  }

  public long bytes() {
    return bytes;
  }

  private void updateOldest() {
    do {
      oldest++;
    } while (oldest < next && ring[(int) oldest & mask] == null);
  }

  private void enlargeRing() {
    int length = ring.length * 2;
    @Nullable Object[] newRing = new @Nullable Object[length];
    int[] newSizes = Arrays.copyOf(sizes, length);
    int newMask = length - 1;
    for (long s = oldest; s < next; s++) {
      newRing[(int) s & newMask] = ring[(int) s & mask];
      newSizes[(int) s & newMask] = sizes[(int) s & mask];
    }
    ring = newRing;
    sizes = newSizes;
    mask = newMask;
  }
}
