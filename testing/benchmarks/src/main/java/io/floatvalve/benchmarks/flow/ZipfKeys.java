package io.floatvalve.benchmarks.flow;

import java.util.Arrays;
import java.util.Random;
import java.util.stream.IntStream;

/** Draws from 1,000 keys. The most frequent one has about a sixteenth of the messages. */
public final class ZipfKeys {
  private static final double[] CUMULATIVE =
      IntStream.rangeClosed(1, 1_000).mapToDouble(rank -> Math.pow(rank, -0.8)).toArray();

  static {
    Arrays.parallelPrefix(CUMULATIVE, Double::sum);
  }

  private ZipfKeys() {}

  public static int next(Random random) {
    int index =
        Arrays.binarySearch(CUMULATIVE, random.nextDouble(CUMULATIVE[CUMULATIVE.length - 1]));
    return index < 0 ? -index - 1 : index;
  }
}
