package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.message.EntryId;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which messages of each producer's batch were received and acknowledged on one connection.
 *
 * <p>Pulsar stores a batch as one entry. Without batch index acknowledgement, the broker redelivers
 * the whole batch if one of its messages is not acknowledged. For example, if messages 0 to 3 of
 * five were acknowledged, all five arrive again. This class recognizes the four, so that only
 * message 4 is handled. Another consumer could not recognize them, so this class also tells its
 * owner when resubscribing would return a partly acknowledged batch. And it finds the batches whose
 * remaining messages do not arrive, so that they can be requested again. It remembers at most
 * 10,000 batches.
 *
 * <p>Thread-safe, but only one thread at a time may call {@link #batch} and {@link
 * Batch#markReceived}.
 */
public final class BatchTracker {
  /**
   * The maximum number of tracked batches. If there are more, the tracker forgets the oldest batch,
   * and its acknowledged messages may be handled again.
   */
  private static final int MAX_BATCHES = 10_000;

  /*
   * The lock of a batch guards the state of its messages, and the lock of the tracker guards the
   * map of the batches. A thread that needs both takes the lock of the tracker first. The
   * messages of a batch arrive one after another, so the next message usually belongs to the most
   * recent batch.
   */
  private final Map<BatchId, Batch> batches = new LinkedHashMap<>(); // guarded by this
  private @Nullable Batch recent; // used by the thread that receives messages

  /**
   * Returns the batch with this ledger id and entry id. Starts to track it if it is new. Called by
   * the thread that receives messages.
   *
   * @param size how many messages the batch contains
   */
  Batch batch(long ledger, long entry, int size) {
    Batch before = recent;
    if (before != null && before.hasId(ledger, entry)) {
      return before;
    }
    Batch now = find(new BatchId(ledger, entry), size);
    recent = now;
    return now;
  }

  /**
   * Returns whether this consumer has acknowledged a part of a batch, and holds another part of it.
   * Counting the partly acknowledged batches would not do: a batch that another consumer has begun
   * can arrive without its first messages, and then never becomes complete here. Called by the
   * thread that receives messages.
   *
   * @param withinBatch whether the receive queue holds the rest of the most recent batch
   */
  synchronized boolean holdsRestOfPartlyAckedBatch(boolean withinBatch) {
    return batches.values().stream()
        .filter(Batch::isPartlyAcked)
        .anyMatch(each -> each.unsettled() > 0 || (withinBatch && each == recent));
  }

  private synchronized Batch find(BatchId id, int size) {
    Batch known = batches.get(id);
    if (known == null) {
      known = new Batch(this, id, size);
      batches.put(id, known);
      if (batches.size() > MAX_BATCHES) {
        remove(batches.values().iterator().next());
      }
    }
    return known;
  }

  /**
   * Returns whether at least one message of this batch was received. Messages that were returned to
   * the broker do not count.
   */
  synchronized boolean isPartlyReceived(long ledger, long entry) {
    Batch known = batches.get(new BatchId(ledger, entry));
    return known != null && known.isPartlyReceived();
  }

  /** Returns the number of batches that contain both acknowledged and unacknowledged messages. */
  synchronized int countPartlyAckedBatches() {
    return (int) batches.values().stream().filter(Batch::isPartlyAcked).count();
  }

  /**
   * Returns the batches that lack messages although all received ones were acknowledged before the
   * previous call. A batch is returned again only after it has received another message.
   */
  synchronized List<EntryId> findStalled() {
    List<EntryId> stalled = new ArrayList<>();
    for (Batch each : batches.values()) {
      if (each.countIdleCheck() == 2) {
        stalled.add(new EntryId(each.id.ledger, each.id.entry, -1, -1, 0));
      }
    }
    return stalled;
  }

  synchronized int size() {
    return batches.size();
  }

  private synchronized void remove(Batch batch) {
    batch.removed = true;
    batches.remove(batch.id, batch);
  }

  private record BatchId(long ledger, long entry) {}

  /** The state of the messages of one batch. */
  public static final class Batch {
    private final BatchTracker tracker;
    private final BatchId id;
    private final int size;
    private final BitSet acked; // guarded by this
    private int ackedCount; // guarded by this
    private int received; // guarded by this
    private int unsettled; // guarded by this
    private int idleChecks; // guarded by this
    private volatile boolean removed; // changed only under the lock of `tracker`

    private Batch(BatchTracker tracker, BatchId id, int size) {
      this.tracker = tracker;
      this.id = id;
      this.size = size;
      this.acked = new BitSet(size);
    }

    /** Returns whether the given tracker created this batch. */
    boolean belongsTo(BatchTracker other) {
      return tracker == other;
    }

    private boolean hasId(long ledger, long entry) {
      return id.entry == entry && id.ledger == ledger && !removed;
    }

    /**
     * Counts a message as received. Returns false if it was already acknowledged.
     *
     * @param index the position of the message in the batch, from 0
     */
    synchronized boolean markReceived(int index) {
      if (acked.get(index)) {
        return false;
      }
      received++;
      idleChecks = 0;
      unsettled++;
      return true;
    }

    /**
     * Counts a message as acknowledged. Returns whether all messages of the batch are now
     * acknowledged.
     *
     * @param index the position of the message in the batch, from 0
     */
    boolean markAcked(int index) {
      int count;
      synchronized (this) {
        unsettled--;
        if (!acked.get(index)) {
          acked.set(index);
          ackedCount++;
        }
        count = ackedCount;
      }
      if (count == size) {
        tracker.remove(this);
      }
      return count == size;
    }

    /**
     * Must be called when {@code count} messages of the batch were returned to the broker. They no
     * longer count as received.
     */
    void markRequeued(int count) {
      boolean untouched;
      synchronized (this) {
        unsettled -= count;
        received -= count;
        untouched = received == 0 && ackedCount == 0;
      }
      if (untouched) {
        // The broker sends the whole batch again, so the old state is not needed.
        tracker.remove(this);
      }
    }

    synchronized boolean isComplete() {
      return ackedCount == size;
    }

    /** Returns whether some, but not all, of its messages were acknowledged. */
    private synchronized boolean isPartlyAcked() {
      return ackedCount > 0 && ackedCount < size;
    }

    /** Returns how many received messages were neither acknowledged nor returned to the broker. */
    public synchronized int unsettled() {
      return unsettled;
    }

    private synchronized int countIdleCheck() {
      return unsettled == 0 && ackedCount > 0 ? ++idleChecks : 0;
    }

    private synchronized boolean isPartlyReceived() {
      return received > 0;
    }
  }
}
