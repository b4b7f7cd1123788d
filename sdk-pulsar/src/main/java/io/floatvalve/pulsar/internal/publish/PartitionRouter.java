package io.floatvalve.pulsar.internal.publish;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.HashingScheme;
import org.apache.pulsar.client.api.Message;
import org.apache.pulsar.client.api.MessageRouter;
import org.apache.pulsar.client.api.MessageRoutingMode;
import org.apache.pulsar.client.api.TopicMetadata;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the partition of each message in the same way as the default router of Pulsar's client.
 * This class can also return the partition before the message is sent, so that a rate limit can
 * apply to each partition.
 *
 * <p>Used by one thread at a time.
 */
final class PartitionRouter implements MessageRouter {
  /*
   * Pulsar's client calls `choosePartition` on the thread that sends a message. So this thread can
   * set the partition in the field `nextPartition` before it sends. All clients of Pulsar use the
   * same hashes of the key: `String.hashCode`, or the 32-bit MurmurHash3 (Appleby, public domain)
   * with the seed 0. The sign bit is cleared.
   */
  private static final long serialVersionUID = 1L;
  // Messages without a key use the same partition for ten batch delays, as with the default router.
  private static final int BATCH_DELAYS = 10;
  private static final int ANY = -1;

  private final HashingScheme hashing;
  private final boolean singlePartition;
  // How long messages without a key use the same partition. 0 if each uses the next partition.
  private final long samePartitionNanos;
  private int roundRobin = ThreadLocalRandom.current().nextInt(1 << 20);
  private long changedNanos;
  private int nextPartition = ANY;

  PartitionRouter(
      MessageRoutingMode mode, HashingScheme hashing, boolean batches, long batchDelayMillis) {
    this.hashing = hashing;
    this.singlePartition = mode == MessageRoutingMode.SinglePartition;
    this.samePartitionNanos =
        batches ? TimeUnit.MILLISECONDS.toNanos(BATCH_DELAYS * batchDelayMillis) : 0;
    this.changedNanos = System.nanoTime();
  }

  /**
   * Chooses a partition. Messages with the same key have the same partition. Messages without a key
   * use all partitions in turn, or only one partition, depending on the routing mode.
   */
  int choose(@Nullable String key, int partitions, long nowNanos) {
    if (key != null && !key.isEmpty()) {
      return hash(key) % partitions;
    }
    if (!singlePartition && nowNanos - changedNanos >= samePartitionNanos) {
      roundRobin = (roundRobin + 1) & Integer.MAX_VALUE;
      changedNanos = nowNanos;
    }
    return roundRobin % partitions;
  }

  /** Sets the partition of the messages that are sent until {@link #clearPartition} is called. */
  void setPartition(int partition) {
    nextPartition = partition;
  }

  /** Ends the effect of {@link #setPartition}. */
  void clearPartition() {
    nextPartition = ANY;
  }

  @Override
  public int choosePartition(Message<?> message, TopicMetadata metadata) {
    int partitions = metadata.numPartitions();
    return nextPartition != ANY && nextPartition < partitions
        ? nextPartition
        : choose(message.hasKey() ? message.getKey() : null, partitions, System.nanoTime());
  }

  private int hash(String key) {
    return switch (hashing) {
          case JavaStringHash -> key.hashCode();
          case Murmur3_32Hash -> murmur3(key.getBytes(UTF_8));
        }
        & Integer.MAX_VALUE;
  }

  /** Returns the MurmurHash3 of 32 bits. */
  static int murmur3(byte[] bytes) {
    int hash = 0;
    int whole = bytes.length & ~3;
    for (int i = 0; i < whole; i += 4) {
      int block =
          (bytes[i] & 0xff)
              | ((bytes[i + 1] & 0xff) << 8)
              | ((bytes[i + 2] & 0xff) << 16)
              | ((bytes[i + 3] & 0xff) << 24);
      hash = Integer.rotateLeft(hash ^ mix(block), 13) * 5 + 0xe6546b64;
    }
    int rest = 0;
    for (int i = bytes.length - 1; i >= whole; i--) {
      rest = (rest << 8) | (bytes[i] & 0xff);
    }
    if (whole < bytes.length) {
      hash ^= mix(rest);
    }
    hash ^= bytes.length;
    hash = (hash ^ (hash >>> 16)) * 0x85ebca6b;
    hash = (hash ^ (hash >>> 13)) * 0xc2b2ae35;
    return hash ^ (hash >>> 16);
  }

  private static int mix(int block) {
    return Integer.rotateLeft(block * 0xcc9e2d51, 15) * 0x1b873593;
  }
}
