package io.floatvalve.test;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The messages that are published under one name. As on Pulsar, each subscription has a queue of
 * its own with a copy of them. The first queue exists from the start, and also serves consumers
 * that name no subscription. Callers must hold the monitor of the {@link MemoryBroker}.
 */
final class MemoryTopic {
  final String name;
  private final List<MemoryQueue> queues = new ArrayList<>();
  private final Map<String, MemoryQueue> bySubscription = new HashMap<>();

  MemoryTopic(String name) {
    this.name = name;
    queues.add(new MemoryQueue(name));
  }

  List<MemoryQueue> queues() {
    return queues;
  }

  /** Returns the queue of a subscription, or the first queue if there is no such subscription. */
  MemoryQueue find(@Nullable String subscription) {
    return bySubscription.getOrDefault(subscription, queues.get(0));
  }

  /** Returns the queue of a subscription, which is created if it does not exist. */
  MemoryQueue subscription(@Nullable String subscription) {
    if (subscription != null && !bySubscription.containsKey(subscription)) {
      bySubscription.put(subscription, bySubscription.isEmpty() ? queues.get(0) : newQueue());
    }
    return find(subscription);
  }

  /** Pulsar keeps at least these messages, and a new subscription begins at the earliest. */
  private MemoryQueue newQueue() {
    MemoryQueue queue = new MemoryQueue(name);
    List<StoredMessage> kept = messages();
    kept.sort(Comparator.comparingLong(each -> each.publishedId));
    for (StoredMessage each : kept) {
      if (queues.stream().anyMatch(other -> other.isDelayed(each.publishedId))) {
        queue.addDelayed(each.asPublished());
      } else {
        queue.add(each.asPublished());
      }
    }
    queues.add(queue);
    return queue;
  }

  /** Returns each message once that a subscription has not finished, in the order of arrival. */
  List<StoredMessage> messages() {
    List<StoredMessage> all = new ArrayList<>();
    queues.forEach(queue -> all.addAll(queue.messages()));
    all.sort(Comparator.comparingLong(each -> each.id));
    Set<Long> seen = new HashSet<>();
    all.removeIf(each -> !seen.add(each.publishedId));
    return all;
  }

  /**
   * Returns the dead letters that no consumer has received. Each is kept by the subscription in
   * which it failed, or else by that of the reader.
   */
  List<StoredMessage> deadLetters(@Nullable String reader) {
    List<StoredMessage> all = new ArrayList<>();
    for (MemoryQueue queue : queues) {
      queue.ready().stream()
          .filter(each -> find(each.failedInOr(reader)) == queue)
          .forEach(all::add);
    }
    all.sort(Comparator.comparingLong(each -> each.id));
    return all;
  }

  /** Removes a dead letter from all subscriptions. Returns false if its keeper has delivered it. */
  boolean removeIfReady(StoredMessage letter, @Nullable String reader) {
    boolean removed = find(letter.failedInOr(reader)).removeIfReady(letter);
    if (removed) {
      queues.forEach(queue -> queue.removeIfReady(letter));
    }
    return removed;
  }
}
