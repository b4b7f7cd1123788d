package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.flow.ZipfKeys;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** How the keys of a row's messages are distributed. */
enum Keys {
  NONE,
  EVEN,
  UNEVEN,
  ALL_DIFFERENT;

  private static final int EVEN_KEYS = 200;
  private static final Random RANDOM = new Random(1);
  private static final int[] UNEVEN_KEYS =
      IntStream.generate(() -> ZipfKeys.next(RANDOM)).limit(10_000).toArray();

  @Nullable String of(int number) {
    return switch (this) {
      case NONE -> null;
      case EVEN -> "key-" + number % EVEN_KEYS;
      case UNEVEN -> "key-" + UNEVEN_KEYS[number % UNEVEN_KEYS.length];
      case ALL_DIFFERENT -> "key-" + number;
    };
  }
}
