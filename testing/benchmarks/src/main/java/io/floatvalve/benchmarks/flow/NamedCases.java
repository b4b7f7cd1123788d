package io.floatvalve.benchmarks.flow;

import java.util.List;
import java.util.Random;

/** Cases that are known to be hard for an adaptive prefetch. They are part of every matrix. */
final class NamedCases {
  private NamedCases() {}

  static List<FlowCase> all(long seed) {
    Random random = new Random(seed);
    Workload runs = Workload.of(4_000, i -> Job.of(i / 50, 20));
    Workload slowKey = everyTenth(Job.of(Work.BAD_KEY, 1_000).untimed());
    Workload failingKey = everyTenth(Job.of(Work.BAD_KEY, 10).failingAlways());
    Workload retries =
        Workload.of(400, i -> i < 30 ? Job.of(i, 500).failingOnce() : Job.of(i, 500).untimed())
            .withHandlers(4, 1)
            .withRetryMillis(3_000);
    Workload oneKey = Workload.of(3_000, i -> Job.of(0, 100)).withHandlers(16, 100);
    Workload zipf = Workload.of(12_000, i -> Job.of(ZipfKeys.next(random), 2));
    return List.of(
        firstStart("long-key-runs-rabbit", Handler.ORDERED_BY, Source.QUORUM, runs),
        firstStart("long-key-runs-pulsar", Handler.ORDERED_BY, Source.PULSAR_1, runs),
        firstStart("one-slow-key-rabbit", Handler.ORDERED_BY, Source.QUORUM, slowKey),
        firstStart("one-slow-key-pulsar", Handler.ORDERED_BY, Source.PULSAR_1, slowKey),
        firstStart("one-failing-key-rabbit", Handler.ORDERED_BY, Source.QUORUM, failingKey),
        firstStart("one-failing-key-pulsar", Handler.ORDERED_BY, Source.PULSAR_1, failingKey),
        new FlowCase(
            "batches-after-restart",
            Handler.BATCH,
            Source.QUORUM,
            Situation.RESTART,
            even(5_000, 50).withHandlers(1, 100)),
        firstStart("foreign-single-active", Handler.PLAIN, Source.SINGLE_ACTIVE, even(2_400, 20)),
        firstStart(
            "pull-100-before-ack",
            Handler.PULL,
            Source.QUORUM,
            even(100, 2_000).withHandlers(1, 100)),
        firstStart("batches-of-one-key", Handler.KEYED_BATCH, Source.QUORUM, oneKey),
        firstStart("retries-beside-backlog", Handler.PLAIN, Source.QUORUM, retries),
        firstStart(
            "batches-of-500", Handler.BATCH, Source.CLASSIC, even(30_000, 20).withHandlers(1, 500)),
        firstStart("fast-zipf-keys-pulsar", Handler.ORDERED_BY, Source.PULSAR_1, zipf),
        firstStart("16-handlers-of-1-ms", Handler.PLAIN, Source.CLASSIC, even(24_000, 1)));
  }

  private static Workload even(int messages, int millis) {
    return Workload.of(messages, i -> Job.of(i % Work.KEYS, millis));
  }

  private static Workload everyTenth(Job bad) {
    return Workload.of(5_000, i -> i % 10 == 0 ? bad : Job.of(i % Work.KEYS, 10));
  }

  private static FlowCase firstStart(
      String name, Handler handler, Source source, Workload workload) {
    return new FlowCase(name, handler, source, Situation.FIRST_START, workload);
  }
}
