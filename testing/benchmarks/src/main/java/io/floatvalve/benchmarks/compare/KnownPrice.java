package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A reason why some rows may take more than twice the time of the plain client.
 *
 * @param factor how many times as long they may take
 */
record KnownPrice(Predicate<Row> rows, int factor, String reason) {
  private static final List<KnownPrice> ALL =
      List.of(
          new KnownPrice(
              row -> row.broker == Broker.Kind.PULSAR && row.keys == Keys.ALL_DIFFERENT,
              20,
              "Floatvalve batches by key to keep the order of each key, and Pulsar's client does not"),
          new KnownPrice(
              row -> row.name.equals("pulsar/publish/burst-after-quiet"),
              4,
              "late confirms look like a quota, so the window grows slowly"),
          new KnownPrice(
              row -> row.broker == Broker.Kind.RABBIT && row.idleConsumers > 0 && row.restarts > 0,
              4,
              "at each start, every consumer also checks its queue and subscribes to its retry queue"));

  static Optional<KnownPrice> of(Row row) {
    return ALL.stream().filter(each -> each.rows.test(row)).findFirst();
  }
}
