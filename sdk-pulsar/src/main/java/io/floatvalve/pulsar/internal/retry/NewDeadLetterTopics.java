package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.pulsar.internal.client.TopicNames;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The dead-letter topics that consumers are creating in the background. Whoever reads one directly
 * after such a start must wait, or it would miss the subscription, or find it in use. Thread-safe.
 */
public final class NewDeadLetterTopics {
  private final Map<CompletableFuture<Void>, String> creating = new ConcurrentHashMap<>();

  /** Adds a creation, which must end within a few seconds. */
  public void add(String topic, CompletableFuture<Void> creation) {
    creating.put(creation, TopicNames.full(topic));
    var unused = creation.thenRun(() -> creating.remove(creation));
  }

  /** Returns a future that is already complete if nobody is creating this topic. */
  public CompletableFuture<Void> whenCreated(String topic) {
    return CompletableFuture.allOf(
        creating.entrySet().stream()
            .filter(each -> each.getValue().equals(TopicNames.full(topic)))
            .map(Map.Entry::getKey)
            .toArray(CompletableFuture[]::new));
  }
}
