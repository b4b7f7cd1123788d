package io.floatvalve.internal.memory;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Finds out which messages have the same array as their payload, as in a broadcast. Thread-safe.
 */
final class SharedPayloads {
  private final Map<Object, Integer> holders = new ConcurrentHashMap<>();

  /** Returns the size of the payload if another message holds it too, otherwise 0. */
  int add(byte[] payload) {
    return holders.merge(payload, 1, Integer::sum) > 1 ? payload.length : 0;
  }

  /** Returns the size of the payload if another message still holds it, otherwise 0. */
  int remove(byte[] payload) {
    return holders.computeIfPresent(payload, (key, n) -> n > 1 ? n - 1 : null) == null
        ? 0
        : payload.length;
  }
}
