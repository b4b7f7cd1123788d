package io.floatvalve.load.setups;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** The random choices of an episode. They repeat for a seed if one thread makes all of them. */
final class Draw {
  private final Random random;
  private final List<String> features = new ArrayList<>();

  Draw(long seed, int episode) {
    // The first values of Random are alike for neighbouring seeds.
    random = new Random(new SplittableRandom(seed * 1_000_003 + episode).nextLong());
  }

  /** Returns whether the episode has a feature. */
  boolean chance(String feature, double probability) {
    boolean drawn = random.nextDouble() < probability;
    if (drawn) {
      features.add(feature);
    }
    return drawn;
  }

  /** Chooses the value of a feature. */
  <T> T oneOf(String feature, List<T> values) {
    T value = values.get(random.nextInt(values.size()));
    features.add(feature + "=" + String.valueOf(value).toLowerCase(Locale.ROOT));
    return value;
  }

  /** Chooses the value of a feature, or returns null if the episode does not have the feature. */
  <T> @Nullable T maybe(String feature, double probability, List<T> values) {
    return random.nextDouble() < probability ? oneOf(feature, values) : null;
  }

  /** Returns the generator for details that are neither printed nor counted. */
  Random random() {
    return random;
  }

  List<String> features() {
    return List.copyOf(features);
  }
}
