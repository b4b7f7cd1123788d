package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.pulsar.internal.client.TopicNames;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The dead-letter topics that consumers are creating in the background. Whoever reads one directly
 * after such a start must wait, or it would miss the subscription, or find it in use. Thread-safe.
 */
public final class NewDeadLetterTopics {
  private record Creation(String topic, CompletableFuture<Void> end) {}

  private final Set<Creation> running = ConcurrentHashMap.newKeySet();

  /** Adds a creation, which must end within a few seconds. */
  public void add(String topic, CompletableFuture<Void> end) {
    Creation creation = new Creation(TopicNames.full(topic), end);
    running.add(creation);
    var unused = end.thenRun(() -> running.remove(creation));
  }

  /** Returns a future that is already complete if nobody is creating this topic. */
  public CompletableFuture<Void> whenCreated(String topic) {
    return CompletableFuture.allOf(
        running.stream()
            .filter(each -> each.topic.equals(TopicNames.full(topic)))
            .map(Creation::end)
            .toArray(CompletableFuture[]::new));
  }
}
