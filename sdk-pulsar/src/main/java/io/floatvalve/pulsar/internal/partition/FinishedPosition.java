package io.floatvalve.pulsar.internal.partition;

import io.floatvalve.pulsar.internal.message.EntryId;
import java.util.LinkedHashMap;
import java.util.Map;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.jspecify.annotations.Nullable;

/**
 * Finds the entry up to which all messages of a partition are finished, provided that none is left
 * out on its way here. For example, entries 3, 7 and 9 have arrived, and 3 and 9 are finished: the
 * position is 3. Thread-safe.
 */
final class FinishedPosition {
  private static final EntryId NONE = new EntryId(-1, -1, -1, -1, 0);

  // In the order of arrival, each with the value of `complete` before it.
  private final Map<MessageIdAdv, EntryId> unfinished = new LinkedHashMap<>();
  private EntryId newest = NONE;
  private EntryId complete = NONE; // the newest entry of which no more messages will arrive
  private EntryId taken = NONE;

  synchronized void recordReceived(MessageIdAdv id) {
    if (EntryId.isAfter(id, newest)) {
      complete = newest; // compaction may have removed the last messages of its batch
      newest = EntryId.ofBatch(id);
    }
    unfinished.putIfAbsent(id, complete);
    if (id.getBatchIndex() >= id.getBatchSize() - 1 && !EntryId.isAfter(newest, id)) {
      complete = newest;
    }
  }

  synchronized void recordFinished(MessageIdAdv id) {
    unfinished.remove(id);
  }

  /** Returns the position, or null if it has not moved since the last call. */
  synchronized @Nullable EntryId takeIfMoved() {
    EntryId position = unfinished.isEmpty() ? complete : unfinished.values().iterator().next();
    if (!EntryId.isAfter(position, taken)) {
      return null;
    }
    taken = position;
    return position;
  }
}
