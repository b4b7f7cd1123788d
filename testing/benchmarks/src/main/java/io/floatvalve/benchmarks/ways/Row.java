package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;

/** A way with the load under which it is measured. */
record Row(Way way, Load load) {
  enum Setting {
    SMALL(100, Duration.ZERO),
    LARGE(30_000, Duration.ZERO),
    FAR(100, Duration.ofMillis(20));

    private final int bytes;
    final Duration roundTrip;

    Setting(int bytes, Duration roundTrip) {
      this.bytes = bytes;
      this.roundTrip = roundTrip;
    }

    /** A seed other than 0 changes the size by up to a quarter. */
    int bytes(long seed) {
      return (int) (bytes * (seed == 0 ? 1 : new SplittableRandom(seed).nextDouble(0.75, 1.25)));
    }
  }

  record Load(Broker.Kind broker, Setting setting, int bytes) {}

  static List<Row> all(long seed) {
    List<Row> rows = new ArrayList<>();
    for (Setting setting : Setting.values()) {
      for (Broker.Kind broker : Broker.Kind.values()) {
        for (Way way : Ways.ALL) {
          if (way.brokers().contains(broker) && way.settings().contains(setting)) {
            rows.add(new Row(way, new Load(broker, setting, setting.bytes(seed))));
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

  Row withBytes(int bytes) {
    return new Row(way, new Load(load.broker, load.setting, bytes));
  }

  boolean showsColdStart() {
    return way.showsColdStart() && load.setting == Setting.SMALL;
  }

  String name() {
    return way.name() + "-" + load.broker + "-" + load.setting.name().toLowerCase(Locale.ROOT);
  }
}
