package io.floatvalve.pulsar.internal.partition;

import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** What a consumer must still know about its topics when the engine opens it again. Thread-safe. */
public final class TopicHistory {
  /** The warnings that a consumer logs only once for all its partitions. */
  enum Warning {
    DEAD_LETTERS,
    CHUNKS,
    COMPACTED_BACKLOG
  }

  private final Set<String> partitioned = new HashSet<>();
  private final Set<String> original = new HashSet<>();
  private boolean started;
  private final Set<Warning> logged = EnumSet.noneOf(Warning.class);

  /** Returns whether these are the consumer's first topics. */
  synchronized boolean recordTopics(List<String> topics) {
    boolean first = !started;
    if (first) {
      started = true;
      original.addAll(topics);
    }
    original.retainAll(Set.copyOf(topics));
    return first;
  }

  synchronized void recordMissing(String topic) {
    original.remove(topic);
  }

  /** Returns whether the topic has existed without a break since the consumer was started. */
  synchronized boolean isOriginal(String topic) {
    return original.contains(topic);
  }

  synchronized void recordPartitioned(String topic) {
    partitioned.add(topic);
  }

  synchronized boolean wasPartitioned(String topic) {
    return partitioned.contains(topic);
  }

  /** Returns true only the first time. */
  synchronized boolean shouldLog(Warning warning) {
    return logged.add(warning);
  }
}
