package io.floatvalve.faults.run;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** The random choices of an episode. They repeat for a seed if one thread makes all of them. */
public final class Draw {
  public final long seed;
  public final int episode;
  private final Random random;
  private final List<String> features = new ArrayList<>();

  public Draw(long seed, int episode) {
    this.seed = seed;
    this.episode = episode;
    // The first values of Random are alike for neighbouring seeds.
    random = new Random(new SplittableRandom(seed * 1_000_003 + episode).nextLong());
  }

  /** Returns whether the episode has a feature. */
  public boolean chance(String feature, double probability) {
    boolean drawn = random.nextDouble() < probability;
    if (drawn) {
      features.add(feature);
    }
    return drawn;
  }

  /** Chooses the value of a feature. */
  public <T> T oneOf(String feature, List<T> values) {
    T value = values.get(random.nextInt(values.size()));
    features.add(feature + "=" + String.valueOf(value).toLowerCase(Locale.ROOT));
    return value;
  }

  /** Chooses the value of a feature, or returns null if the episode does not have the feature. */
  public <T> @Nullable T maybe(String feature, double probability, List<T> values) {
    return random.nextDouble() < probability ? oneOf(feature, values) : null;
  }

  /** Returns the generator for details that are neither printed nor counted. */
  public Random random() {
    return random;
  }

  public List<String> features() {
    return List.copyOf(features);
  }
}
