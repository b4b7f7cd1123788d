package io.floatvalve.benchmarks.outbox;

import java.util.Locale;

/** What can be measured. The rows of one {@link Jvm} share its warm-up. */
enum Row {
  BACKLOG(Jvm.COMPARISON),
  WRITERS(Jvm.COMPARISON),
  LATENCY(Jvm.COMPARISON),
  STATEMENTS(Jvm.ALONE),
  IDLE(Jvm.ALONE),
  INBOX(Jvm.INBOX),
  MILLION(Jvm.SMALL_HEAP),
  LARGE(Jvm.SMALL_HEAP);

  /** Each contestant has a JVM for the comparison. Only Floatvalve has the others. */
  enum Jvm {
    COMPARISON,
    INBOX,
    ALONE,
    SMALL_HEAP
  }

  final Jvm jvm;

  Row(Jvm jvm) {
    this.jvm = jvm;
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
