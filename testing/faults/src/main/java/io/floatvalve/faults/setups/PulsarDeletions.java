package io.floatvalve.faults.setups;

import io.floatvalve.testkit.PulsarFrame.Entry;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The broker's evidence that a policy has deleted a message. One thread uses it. */
final class PulsarDeletions {
  private record Position(String topic, Entry markDeleted, long millis) {}

  private final long ttlMillis;
  private final List<Position> positions = new ArrayList<>();
  private final Set<String> evictingTopics = new HashSet<>();

  /** A TTL of 0 means none. */
  PulsarDeletions(int ttlSeconds) {
    ttlMillis = 1_000L * ttlSeconds;
  }

  /** Records up to which entry the subscription had no messages left at a time. */
  void recordPosition(String topic, Entry markDeleted, long millis) {
    positions.add(new Position(topic, markDeleted, millis));
  }

  void recordEviction(String topic) {
    evictingTopics.add(topic);
  }

  /** Returns the policy that explains why an unacknowledged message is gone, if any. */
  Optional<String> policyThatDeleted(PulsarStored message, List<PulsarStored> all) {
    Optional<Position> gone =
        positions.stream().filter(position -> hasPassed(position, message)).findFirst();
    if (gone.isPresent() && hasExpired(message, gone.get(), all)) {
      return Optional.of("TTL");
    }
    return gone.filter(position -> evictingTopics.contains(position.topic()))
        .map(position -> "eviction");
  }

  /** The broker deletes everything before an expired message, which may have been sent late. */
  private boolean hasExpired(PulsarStored message, Position gone, List<PulsarStored> all) {
    return ttlMillis > 0
        && all.stream()
            .filter(each -> hasPassed(gone, each) && message.isAtOrBefore(each.entry()))
            .anyMatch(each -> gone.millis() - each.publishedMillis() >= ttlMillis);
  }

  private static boolean hasPassed(Position position, PulsarStored message) {
    return position.topic().equals(message.topic()) && message.isAtOrBefore(position.markDeleted());
  }
}
