package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.benchmarks.library.Consuming;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * A reason why some rows may take more than twice the time of the plain client.
 *
 * <p>Three other cases can be reported as behind the plain client. In {@code
 * pulsar/publish/first-burst-far}, the window starts small. With {@code long-jobs} in a {@code
 * broker-outage}, the plain client has prefetched all jobs, and works through the outage. With
 * {@code batches} and {@code kills} on a quorum queue, the messages of the killed calls run one at
 * a time.
 *
 * @param factor how many times as long they may take
 */
record KnownPrice(Predicate<Row> rows, int factor, String reason) {
  private static final String CRASHES =
      "counting crashes costs about 0.2 s for each redelivered message at this distance";

  private static final List<KnownPrice> ALL =
      List.of(
          new KnownPrice(
              row -> row.broker == Broker.Kind.PULSAR && row.keys == Keys.ALL_DIFFERENT,
              20,
              "Floatvalve ends a batch when the key changes, which keeps the order, and Pulsar's client does not"),
          new KnownPrice(
              row -> row.name.equals("pulsar/publish/burst-after-quiet"),
              4,
              "late confirms look like a quota, so the window grows slowly"),
          new KnownPrice(
              row -> row.name.endsWith("/failing-batches-fixed-cost"),
              10,
              "a failed batch of 10 is repeated in 10 single calls, to find the bad message"),
          new KnownPrice(row -> pullsFromADistantQuorumQueue(row) && row.kills > 0, 3, CRASHES),
          new KnownPrice(
              row -> pullsFromADistantQuorumQueue(row) && row.restarts > 0,
              6,
              CRASHES + ", and each restart takes longer"));

  private static boolean pullsFromADistantQuorumQueue(Row row) {
    return row.consuming == Consuming.PULL
        && row.hasQuorumQueues()
        && row.hasDeadLetters
        && row.roundTripMillis > 0;
  }

  static Optional<KnownPrice> of(Row row) {
    return ALL.stream().filter(each -> each.rows.test(row)).findFirst();
  }
}
