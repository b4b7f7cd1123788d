package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/** A way with the load under which it is measured. */
record Row(Way way, Load load) {
  enum Setting {
    SMALL(100, Duration.ZERO),
    LARGE(200_000, Duration.ZERO),
    FAR(100, Duration.ofMillis(20));

    final int bytes;
    final Duration roundTrip;

    Setting(int bytes, Duration roundTrip) {
      this.bytes = bytes;
      this.roundTrip = roundTrip;
    }
  }

  record Load(Broker.Kind broker, Setting setting, int messages, int bytes) {}

  /** Enough for a warm-up and a measured part. */
  private static final int FEWEST_MESSAGES = 8;

  /** Returns all rows. A seed other than 0 changes the sizes and counts by up to a quarter. */
  static List<Row> all(long seed, double scale) {
    RandomGenerator random = new SplittableRandom(seed);
    List<Row> rows = new ArrayList<>();
    for (Broker.Kind broker : Broker.Kind.values()) {
      for (Setting setting : Setting.values()) {
        int bytes = (int) (setting.bytes * (seed == 0 ? 1 : random.nextDouble(0.75, 1.25)));
        double factor = scale * (seed == 0 ? 1 : random.nextDouble(0.75, 1.25));
        for (Way way : Ways.ALL) {
          Way.Counts counts = way.counts().get(broker);
          if (counts != null && counts.of(setting) > 0) {
            int messages = Math.max(FEWEST_MESSAGES, (int) (counts.of(setting) * factor));
            rows.add(new Row(way, new Load(broker, setting, messages, bytes)));
          }
        }
      }
    }
    return rows;
  }

  /** Returns the rows whose names contain one of the texts, or all rows if there is no text. */
  static List<Row> select(List<Row> rows, List<String> texts) {
    for (String text : texts) {
      if (rows.stream().noneMatch(row -> row.name().contains(text))) {
        throw new IllegalArgumentException(
            "No row has '" + text + "' in its name. --list prints the names.");
      }
    }
    return rows.stream()
        .filter(row -> texts.isEmpty() || texts.stream().anyMatch(row.name()::contains))
        .toList();
  }

  String name() {
    return way.name() + "-" + load.broker + "-" + load.setting.name().toLowerCase(Locale.ROOT);
  }
}
