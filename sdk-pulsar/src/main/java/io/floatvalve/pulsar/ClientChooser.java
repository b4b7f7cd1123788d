package io.floatvalve.pulsar;

import io.floatvalve.pulsar.PulsarBroker.Purpose;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Spreads producers over the four Pulsar clients for publishing. The producers of one topic share a
 * client, because the broker throttles them together. Another topic gets the first client with the
 * fewest producers, so a further client starts only if all others are in use. A topic keeps its
 * client even if another one becomes free, and its partitions on one broker share a connection.
 *
 * <p>One client with {@code connectionsPerBroker} would not separate the topics, because each
 * partition and each lookup picks a connection at random. A producer counts until the request to
 * close it has succeeded or failed, because its connection may still be paused.
 *
 * <p>Thread-safe.
 */
final class ClientChooser {
  private record Use(String topic, Purpose client, CompletableFuture<?> ended) {}

  private final List<Use> uses = new ArrayList<>();

  /** Returns the client for a producer, which counts until {@code ended} completes. */
  synchronized Purpose choose(String topic, CompletableFuture<?> ended) {
    uses.removeIf(each -> each.ended().isDone());
    var sameTopic = uses.stream().filter(each -> each.topic().equals(topic)).findAny();
    Purpose client = sameTopic.map(Use::client).orElseGet(this::leastUsed);
    uses.add(new Use(topic, client, ended));
    return client;
  }

  private Purpose leastUsed() {
    List<Purpose> used = uses.stream().map(Use::client).toList();
    return Collections.min(
        EnumSet.range(Purpose.PUBLISH_1, Purpose.PUBLISH_4),
        Comparator.comparingInt(client -> Collections.frequency(used, client)));
  }
}
