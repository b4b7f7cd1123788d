package io.floatvalve.pulsar.internal.publish;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.apache.pulsar.client.api.HashingScheme;
import org.apache.pulsar.client.api.MessageRoutingMode;
import org.apache.pulsar.client.impl.JavaStringHash;
import org.apache.pulsar.client.impl.Murmur3Hash32;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Checks that messages are sent to the same partitions as with the default router of Pulsar's
 * client.
 */
final class PartitionRouterTest {
  private static final long LATER = 60_000_000_000L;

  private static PartitionRouter of(
      MessageRoutingMode mode, HashingScheme hashing, boolean batches) {
    return new PartitionRouter(mode, hashing, batches, 1);
  }

  @ParameterizedTest
  @EnumSource(HashingScheme.class)
  void key_hasTheSamePartitionAsWithPulsarsRouter(HashingScheme hashing) {
    var client =
        hashing == HashingScheme.JavaStringHash
            ? JavaStringHash.getInstance()
            : Murmur3Hash32.getInstance();
    var routing = of(MessageRoutingMode.RoundRobinPartition, hashing, false);
    Random random = new Random(7);
    for (int i = 0; i < 1_000; i++) {
      StringBuilder key = new StringBuilder("k");
      for (int c = random.nextInt(12); c > 0; c--) {
        key.append((char) (0x20 + random.nextInt(0x2000)));
      }
      int partitions = 1 + random.nextInt(20);

      int chosen = routing.choose(key.toString(), partitions, i);

      assertThat(chosen).isEqualTo(client.makeHash(key.toString()) % partitions);
    }
  }

  @ParameterizedTest
  @CsvSource({"hello, 248bfa47", "The quick brown fox jumps over the lazy dog, 2e4ff723"})
  void murmur3_returnsTheReferenceValues(String text, String hash) {
    assertThat(Integer.toHexString(PartitionRouter.murmur3(text.getBytes(UTF_8)))).isEqualTo(hash);
  }

  @Test
  void routingMode_determinesThePartitionOfMessagesWithoutAKey() {
    var each = of(MessageRoutingMode.RoundRobinPartition, HashingScheme.JavaStringHash, false);
    int first = each.choose(null, 3, System.nanoTime());
    assertThat(each.choose(null, 3, System.nanoTime())).isEqualTo((first + 1) % 3);
    assertThat(each.choose("", 3, System.nanoTime())).isEqualTo((first + 2) % 3);

    long now = System.nanoTime();
    var batches = of(MessageRoutingMode.RoundRobinPartition, HashingScheme.JavaStringHash, true);
    int stays = batches.choose(null, 3, now);
    assertThat(batches.choose(null, 3, now)).isEqualTo(stays);
    assertThat(batches.choose(null, 3, now + LATER)).isEqualTo((stays + 1) % 3);
    assertThat(batches.choose(null, 3, now + LATER)).isEqualTo((stays + 1) % 3);

    var one = of(MessageRoutingMode.SinglePartition, HashingScheme.JavaStringHash, false);
    int only = one.choose(null, 3, now);
    assertThat(one.choose(null, 3, now + LATER)).isEqualTo(only);
  }
}
