package io.floatvalve.benchmarks.compare;

/** Something that a user pays. Less is always better. */
enum Figure {
  /** The JVM ran out of memory, failed or hung. Such a run has no other figure. */
  CRASHES("crashes", 0, 0),
  NOT_CONFIRMED("not confirmed", 0.2, 0),
  NO_OUTCOME("without an outcome", 0, 0),
  /** Stored messages that were unfinished at the row's time limit, or after 25 s without a call. */
  NOT_HANDLED("not handled in time", 0.2, 0),
  /** Confirmed messages that were neither handled nor found in the broker. */
  LOST("lost", 0, 0),
  /** All dead letters, because no row has a bad message. */
  DEAD_LETTERS("good dead letters", 0, 0),
  DOUBLED("doubled", 0.5, 0),
  /** Messages that came after a later one, in the rows that promise an order. */
  OVERTAKEN("overtaken", 0, 0),
  /** Until the last message was handled or had its outcome, apart from those of a failing key. */
  TIME("time, ms", 0.15, 150),
  /** The longest time in which a message was due and none was finished, including the trouble. */
  STANDSTILL("longest standstill, ms", 0.5, 1_000),
  /** The time to connect and open all consumers and publishers, with their classes loaded. */
  START("start, ms", 0.3, 200),
  /** From the planned time of a message until it was handled or had its outcome. */
  LATENCY("median latency, ms", 0.3, 10),
  /** The longest call of {@code publish}, {@code publishAsync} or {@code close}. */
  LONGEST_CALL("longest call, ms", 0.3, 300),
  /** Of the processes of the service, during the work. */
  CPU("CPU time, ms", 0.2, 200),
  /** The most at one time, counted at the proxy. */
  CONNECTIONS("connections", 0.25, 0),
  THREADS("threads", 0.1, 3),
  /** The highest of up to five samples in each process, each after a full garbage collection. */
  HEAP("live heap, KB", 0.2, 4_000),
  /** All that Floatvalve and the client write at the level INFO and above. */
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
