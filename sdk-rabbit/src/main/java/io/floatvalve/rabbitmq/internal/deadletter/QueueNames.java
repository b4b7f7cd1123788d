package io.floatvalve.rabbitmq.internal.deadletter;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.topology.Queues;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/**
 * Finds out which routing keys may be the names of queues. For each key that is none, the broker
 * logs an error and closes a channel, so several questions share their round trips. Used by one
 * thread.
 */
final class QueueNames {
  private static final int MAX_KNOWN_KEYS = 10_000;

  /** A user can have a limit on channels, which the broker tells only by closing the connection. */
  private static final int MAX_CHANNELS = 4;

  private final AmqpConnection connection;
  private final int atOnce;
  private final Map<String, Boolean> free = new HashMap<>();

  QueueNames(AmqpConnection connection) {
    this.connection = connection;
    int channels = connection.clientConnection().getChannelMax();
    atOnce = channels == 0 ? MAX_CHANNELS : Math.max(1, Math.min(MAX_CHANNELS, channels / 4));
  }

  void lookUp(Collection<String> keys) throws IOException {
    if (free.size() >= MAX_KNOWN_KEYS) {
      free.clear();
    }
    List<String> unknown = keys.stream().distinct().filter(key -> !free.containsKey(key)).toList();
    for (int from = 0; from < unknown.size(); from += atOnce) {
      List<String> some = unknown.subList(from, Math.min(unknown.size(), from + atOnce));
      List<CompletableFuture<Boolean>> answers =
          some.stream().map(key -> Threads.meanwhile(() -> namesNoQueue(key))).toList();
      for (int i = 0; i < some.size(); i++) {
        free.put(some.get(i), Threads.resultOf(answers.get(i)));
      }
    }
  }

  /** Returns whether the last {@link #lookUp} has shown that no queue has this name. */
  boolean isFree(String key) {
    return free.getOrDefault(key, false);
  }

  /** A queue that is locked, forbidden or down has another error. */
  private boolean namesNoQueue(String key) throws IOException {
    return AmqpLimits.shortStringError("the key", key) == null
        && Queues.errorOfLookup(connection, key).contains("NOT_FOUND - no queue");
  }
}
