package io.floatvalve.pulsar.internal.deadletter;

import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * The messages that one call has removed from a partition. An entry takes one bit, so that all of
 * them can be remembered. Not thread-safe.
 */
final class RemovedMessages {
  private final Map<Long, BitSet> entriesByLedger = new HashMap<>();
  private final Map<Position, BitSet> partsOfBatches = new HashMap<>();
  private Position last = Position.START;

  void add(MessageIdAdv id) {
    last = last.orLater(Position.ofMessage(id));
    if (id.getBatchSize() <= 1 || completesItsBatch(id)) {
      entriesByLedger.computeIfAbsent(id.getLedgerId(), ledger -> new BitSet()).set(entryOf(id));
    }
  }

  private boolean completesItsBatch(MessageIdAdv id) {
    Position batch = Position.ofEntry(id);
    BitSet indexes = partsOfBatches.computeIfAbsent(batch, any -> new BitSet());
    indexes.set(id.getBatchIndex());
    return indexes.cardinality() == id.getBatchSize() && partsOfBatches.remove(batch, indexes);
  }

  boolean contains(MessageIdAdv id) {
    BitSet indexes = partsOfBatches.get(Position.ofEntry(id));
    return indexes == null ? containsWholeEntry(id) : indexes.get(id.getBatchIndex());
  }

  boolean containsWholeEntry(MessageIdAdv id) {
    BitSet entries = entriesByLedger.get(id.getLedgerId());
    return entries != null && entries.get(entryOf(id));
  }

  /** Returns {@link Position#START} if there are none. */
  Position last() {
    return last;
  }

  private static int entryOf(MessageIdAdv id) {
    return Math.toIntExact(id.getEntryId());
  }
}
