package io.floatvalve.internal.consume;

import io.floatvalve.Message;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.zip.CRC32;

/**
 * Remembers messages that failed although the dependency worked. Their retries come back as copies,
 * so they are known by their content. Not thread-safe.
 */
final class BadMessages {
  private static final int MAX_KNOWN = 10_000;

  private final Set<Long> known = new LinkedHashSet<>();

  void add(Message message) {
    if (known.add(fingerprint(message)) && known.size() > MAX_KNOWN) {
      known.remove(known.iterator().next());
    }
  }

  boolean contains(Message message) {
    return known.contains(fingerprint(message));
  }

  private static long fingerprint(Message message) {
    CRC32 payload = new CRC32();
    payload.update(message.payload());
    return (payload.getValue() << Integer.SIZE) + Objects.hash(message.messageId(), message.key());
  }
}
