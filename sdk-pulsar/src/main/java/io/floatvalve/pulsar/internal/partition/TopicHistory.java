package io.floatvalve.pulsar.internal.partition;

import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** What a consumer must still know about its topics when the engine opens it again. Thread-safe. */
public final class TopicHistory {
  private final Set<String> partitioned = new HashSet<>();
  private final Set<String> original = new HashSet<>();
  private boolean started;
  private boolean metDeadLetter;

  synchronized void recordTopics(List<String> topics) {
    if (!started) {
      started = true;
      original.addAll(topics);
    }
    original.retainAll(Set.copyOf(topics));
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

  /** Records that the pattern has matched a dead letter. Returns true only the first time. */
  synchronized boolean recordDeadLetter() {
    boolean first = !metDeadLetter;
    metDeadLetter = true;
    return first;
  }
}
