package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.flow.InFlightWindow;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.PublisherSettings;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Holds the unconfirmed messages for the partitions of a Pulsar topic that have no connection,
 * while the other partitions work. Pulsar's client buffers these messages until the partition is
 * back. If they stayed in the {@link InFlightWindow}, they would fill it, and stop the messages for
 * the working partitions too. Health checks report such an outage as {@code partition-unavailable}.
 *
 * <p>It is full at 50,000 messages or half of the {@code memoryLimit}. The {@code SendLoop} then
 * stops at the next message for an unavailable partition, which also delays the messages behind it.
 * Once the outage has lasted half of the publish timeout, it rejects such a message instead. For
 * that it must know the message's partition, which it does not if the application has its own
 * {@code messageRouter}. Guarded by the publisher's lock.
 */
public final class PartitionOutage {
  private static final int MAX_MESSAGES = 50_000;

  private final NavigableMap<Long, PendingPublish> bySequence = new TreeMap<>();
  private final PublisherMemory memory;
  private final long longOutageNanos;
  private long bytes;
  private @Nullable String partitions; // null if there is no outage
  private long beganNanos;

  PartitionOutage(PublisherSettings settings, PublisherMemory memory) {
    this.memory = memory;
    longOutageNanos = settings.timeout().toNanos() / 2;
  }

  public void begin(String names, long now) {
    if (partitions == null) {
      beganNanos = now;
    }
    partitions = names;
  }

  /** Ends the outage. Its messages stay until the broker confirms or nacks them. */
  public void end() {
    partitions = null;
  }

  public boolean isActive() {
    return partitions != null;
  }

  /** Returns whether no further message may be sent to an unavailable partition. */
  public boolean isFull() {
    // The other half is left for the messages of the other partitions.
    long maxBytes = Math.max(1, memory.bytes(true, 0) / 2);
    return isActive() && (bytes >= maxBytes || bySequence.size() >= MAX_MESSAGES);
  }

  /** Returns whether further waiting would endanger the timeouts of other messages. */
  public boolean isLong(long now) {
    return now - beganNanos >= longOutageNanos;
  }

  public void add(long sequence, PendingPublish pending) {
    bySequence.put(sequence, pending);
    bytes += pending.bytes();
  }

  public @Nullable PendingPublish get(long sequence) {
    return bySequence.get(sequence);
  }

  /** Returns the lowest of its sequence numbers and the given one. */
  public long oldestOr(long sequence) {
    return bySequence.isEmpty() ? sequence : Math.min(sequence, bySequence.firstKey());
  }

  public @Nullable PendingPublish remove(long sequence) {
    PendingPublish pending = bySequence.remove(sequence);
    if (pending != null) {
      bytes -= pending.bytes();
    }
    return pending;
  }

  /** Removes the oldest message if its sequence number is below the given one. */
  @Nullable PendingPublish removeOldestBefore(long sequence) {
    return bySequence.isEmpty() || bySequence.firstKey() >= sequence
        ? null
        : remove(bySequence.firstKey());
  }

  public Collection<PendingPublish> messages() {
    return bySequence.values();
  }

  public long bytes() {
    return bytes;
  }

  public String describe() {
    return "no connection to " + partitions;
  }

  public Optional<Finding> finding() {
    return isActive()
        ? Optional.of(
            new Finding(
                "partition-unavailable",
                describe() + ", although a broker answers",
                List.of("waiting messages: " + bySequence.size()),
                "check its backlog quota, its other producers and the broker that owns it"))
        : Optional.empty();
  }
}
