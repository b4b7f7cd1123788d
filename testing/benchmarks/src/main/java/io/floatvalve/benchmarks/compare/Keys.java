package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.QueueSettings.Batching;
import io.floatvalve.benchmarks.flow.ZipfKeys;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** How the keys of a row's messages are distributed. */
enum Keys {
  NONE,
  EVEN,
  UNEVEN,
  ALL_DIFFERENT,
  /** Even keys that Pulsar's client sends to the first of 2, 4 and so on up to 64 partitions. */
  ONE_PARTITION,
  /** Three of those keys. */
  THREE;

  private static final int EVEN_KEYS = 200;
  private static final Random RANDOM = new Random(1);
  private static final int[] UNEVEN_KEYS =
      IntStream.generate(() -> ZipfKeys.next(RANDOM)).limit(10_000).toArray();
  private static final List<String> OF_ONE_PARTITION =
      IntStream.iterate(0, i -> i + 1)
          .mapToObj(i -> "key-" + i)
          .filter(key -> key.hashCode() % 64 == 0)
          .limit(EVEN_KEYS)
          .toList();

  /** Returns how a backlog with these keys is stored on Pulsar. */
  Batching batching() {
    return switch (this) {
      case NONE -> Batching.IN_ORDER;
      case EVEN, UNEVEN, ALL_DIFFERENT -> Batching.BY_KEY;
      case ONE_PARTITION, THREE -> Batching.NONE;
    };
  }

  @Nullable String of(int number) {
    return switch (this) {
      case NONE -> null;
      case EVEN -> "key-" + number % EVEN_KEYS;
      case UNEVEN -> "key-" + UNEVEN_KEYS[number % UNEVEN_KEYS.length];
      case ALL_DIFFERENT -> "key-" + number;
      case ONE_PARTITION -> OF_ONE_PARTITION.get(number % EVEN_KEYS);
      case THREE -> OF_ONE_PARTITION.get(number % 3);
    };
  }
}
