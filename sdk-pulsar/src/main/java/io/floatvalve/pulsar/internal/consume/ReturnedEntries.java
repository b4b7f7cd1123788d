package io.floatvalve.pulsar.internal.consume;

import io.floatvalve.pulsar.internal.message.EntryId;
import java.util.LinkedHashSet;
import java.util.Set;
import org.apache.pulsar.client.api.Message;

/**
 * The latest entries whose redelivery a consumer has requested. A broker can be configured not to
 * count redeliveries. Not thread-safe.
 */
final class ReturnedEntries {
  private static final int MAX_ENTRIES = 10_000;

  private final Set<EntryId> entries = new LinkedHashSet<>();

  void add(Message<?> message) {
    entries.add(EntryId.ofBatch(message.getMessageId()));
    if (entries.size() > MAX_ENTRIES) {
      entries.remove(entries.iterator().next());
    }
  }

  boolean contains(Message<?> message) {
    return entries.contains(EntryId.ofBatch(message.getMessageId()));
  }
}
