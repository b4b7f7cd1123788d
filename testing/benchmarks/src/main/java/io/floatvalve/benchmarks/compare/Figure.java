package io.floatvalve.benchmarks.compare;

/** Something that a user pays. Less is always better. */
enum Figure {
  CRASHES("crashes", 0, 0),
  NOT_CONFIRMED("not confirmed", 0.2, 0),
  NO_OUTCOME("without an outcome", 0, 0),
  NOT_HANDLED("not handled in time", 0.2, 0),
  LOST("lost", 0, 0),
  DEAD_LETTERS("good dead letters", 0, 0),
  DOUBLED("doubled", 0.5, 0),
  OVERTAKEN("overtaken", 0, 0),
  TIME("time, ms", 0.15, 150),
  STANDSTILL("longest standstill, ms", 0.5, 1_000),
  START("start, ms", 0.3, 200),
  LATENCY("median latency, ms", 0.3, 10),
  LONGEST_CALL("longest call, ms", 0.3, 300),
  CPU("CPU time, ms", 0.2, 200),
  CONNECTIONS("connections", 0.25, 0),
  THREADS("threads", 0.1, 3),
  HEAP("live heap, KB", 0.2, 4_000),
  LOG("log, bytes", 0.5, 2_000);

  final String title;
  private final double share;
  private final long amount;

  Figure(String title, double share, long amount) {
    this.title = title;
    this.share = share;
    this.amount = amount;
  }

  /** Returns whether a value is so much higher than another one that a user would notice. */
  boolean exceeds(long value, long other) {
    return value > other * (1 + share) + amount;
  }

  boolean growsWithTheWork() {
    return this == TIME || this == LATENCY || this == CPU;
  }

  /** Returns whether this must be 0 in every run, so that it has no noise. */
  boolean breaksAPromise() {
    return this == NO_OUTCOME || this == LOST || this == DEAD_LETTERS || this == OVERTAKEN;
  }
}
