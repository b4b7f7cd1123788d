package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;

/** What the contestants of a row find on the broker, and how many messages each run has. */
enum Job {
  PUBLISH_ONE_BY_ONE(4_000, 3_000),
  PUBLISH_FROM_THREADS(25_000, 50_000),
  PUBLISH(70_000, 1_500_000),
  PUBLISH_WITH_MORE_WORK(0, 600_000),
  PUBLISH_WITH_KEYS(0, 100_000),
  REQUEST_ONE_BY_ONE(3_000, 0),
  REQUEST_FROM_THREADS(12_000, 0),
  READ(120_000, 1_000_000),
  READ_KEYS(120_000, 1_000_000),
  READ_JSON(80_000, 600_000),
  RELAY(40_000, 500_000),
  /** Has fewer messages than {@link #RELAY}, because its baseline is much slower. */
  RELAY_BESIDE_WAITING(20_000, 80_000),
  RETRY(20_000, 20_000),
  DEAD_LETTER(30_000, 30_000),
  REPLAY(20_000, 20_000),
  READ_DEAD_LETTERS(20_000, 20_000);

  /** The brokers keep their files in memory. */
  private static final int MAX_BYTES = 300_000_000;

  private final int onRabbit;
  private final int onPulsar;

  /** The numbers make a run last one or two seconds on a small machine. */
  Job(int onRabbit, int onPulsar) {
    this.onRabbit = onRabbit;
    this.onPulsar = onPulsar;
  }

  int messages(Row.Load load) {
    return Math.min(
        load.broker() == Broker.Kind.RABBIT ? onRabbit : onPulsar, MAX_BYTES / load.bytes());
  }
}
