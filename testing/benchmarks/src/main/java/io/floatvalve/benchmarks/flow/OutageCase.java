package io.floatvalve.benchmarks.flow;

import java.util.List;
import java.util.stream.IntStream;

/** A backlog, its consumers, and how the service fails that their handlers call. */
record OutageCase(String name, Fault fault, int messages, int concurrency, int clients) {
  enum Fault {
    NONE,
    DOWN,
    DOWN_LONG,
    OVERLOAD,
    BAD_MESSAGES,
    RANDOM
  }

  static final int CALL_MILLIS = 20;
  static final List<OutageCase> ALL =
      List.of(
          new OutageCase("down for 30 s", Fault.DOWN, 10_000, 16, 1),
          new OutageCase("down for 80 s, short timeouts", Fault.DOWN_LONG, 1_000, 16, 1),
          new OutageCase("takes 4, concurrency 16", Fault.OVERLOAD, 5_000, 16, 1),
          new OutageCase("takes 4, concurrency 200", Fault.OVERLOAD, 5_000, 200, 1),
          new OutageCase("takes 4, 3 clients", Fault.OVERLOAD, 5_000, 16, 3),
          new OutageCase("no failures", Fault.NONE, 5_000, 16, 1),
          new OutageCase("1 % bad messages", Fault.BAD_MESSAGES, 5_000, 16, 1),
          new OutageCase("5 % of the calls fail", Fault.RANDOM, 5_000, 16, 1));

  int downSeconds() {
    return switch (fault) {
      case DOWN -> 30;
      case DOWN_LONG -> 80;
      default -> 0;
    };
  }

  int callsAtOnce() {
    return fault == Fault.OVERLOAD ? 4 : concurrency;
  }

  boolean isBad(int message) {
    return fault == Fault.BAD_MESSAGES && message % 100 == 0;
  }

  long goodMessages() {
    return IntStream.range(0, messages).filter(each -> !isBad(each)).count();
  }
}
