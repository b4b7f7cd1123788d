package io.floatvalve.benchmarks.flow;

import java.util.List;
import java.util.stream.IntStream;

/**
 * A backlog, its consumers, and how the service fails that their handlers call. Messages are
 * numbered from 0, and those that follow the backlog are good.
 */
record OutageCase(String name, Fault fault, int messages, int concurrency, int clients) {
  enum Fault {
    NONE,
    DOWN,
    DOWN_LONG,
    DOWN_BUT_SOME_NEED_NO_CALL,
    DOWN_AND_ONE_CALL_HANGS,
    OVERLOAD,
    OVERLOAD_WITH_SLOW_REFUSALS,
    QUOTA,
    QUOTA_WITH_RETRY_AFTER,
    BAD_MESSAGES,
    EVERY_FIFTH,
    RANDOM_FIFTH,
    RANDOM_TWENTIETH
  }

  static final int CALL_MILLIS = 20;
  static final int QUOTA_PER_SECOND = 2;

  /** The cases start in this order, which keeps apart the times when they need the processor. */
  static final List<OutageCase> ALL =
      List.of(
          new OutageCase("down-80-s-short-timeouts", Fault.DOWN_LONG, 1_000),
          new OutageCase("down-30-s", Fault.DOWN, 10_000),
          new OutageCase("no-failures", Fault.NONE, 5_000),
          new OutageCase("random-5-percent", Fault.RANDOM_TWENTIETH, 5_000),
          new OutageCase("down-10-s-one-call-hangs", Fault.DOWN_AND_ONE_CALL_HANGS, 1_000),
          new OutageCase("quota", Fault.QUOTA, 40),
          new OutageCase("quota-retry-after", Fault.QUOTA_WITH_RETRY_AFTER, 40),
          new OutageCase("down-30-s-some-need-no-call", Fault.DOWN_BUT_SOME_NEED_NO_CALL, 2_000),
          new OutageCase("bad-messages", Fault.BAD_MESSAGES, 5_000),
          new OutageCase("takes-4", Fault.OVERLOAD, 5_000),
          new OutageCase("takes-4-concurrency-200", Fault.OVERLOAD, 5_000, 200, 1),
          new OutageCase("takes-4-three-clients", Fault.OVERLOAD, 5_000, 16, 3),
          new OutageCase("takes-4-slow-refusals", Fault.OVERLOAD_WITH_SLOW_REFUSALS, 5_000),
          new OutageCase("bad-backend-in-turn", Fault.EVERY_FIFTH, 5_000),
          new OutageCase("bad-backend-at-random", Fault.RANDOM_FIFTH, 5_000));

  OutageCase(String name, Fault fault, int messages) {
    this(name, fault, messages, 16, 1);
  }

  int downSeconds() {
    return switch (fault) {
      case DOWN_AND_ONE_CALL_HANGS -> 10;
      case DOWN, DOWN_BUT_SOME_NEED_NO_CALL -> 30;
      case DOWN_LONG -> 80;
      default -> 0;
    };
  }

  int callsAtOnce() {
    return fault == Fault.OVERLOAD || fault == Fault.OVERLOAD_WITH_SLOW_REFUSALS ? 4 : concurrency;
  }

  boolean hasQuota() {
    return fault == Fault.QUOTA || fault == Fault.QUOTA_WITH_RETRY_AFTER;
  }

  /** Returns how many calls the service could have served in this time. */
  double capacity(double seconds) {
    return hasQuota()
        ? QUOTA_PER_SECOND * Math.ceil(seconds)
        : callsAtOnce() * seconds * 1e3 / CALL_MILLIS;
  }

  boolean needsCall(int message) {
    return fault != Fault.DOWN_BUT_SOME_NEED_NO_CALL || message % 10 != 9;
  }

  boolean isBad(int message) {
    return fault == Fault.BAD_MESSAGES && message < messages && message % 100 == 0;
  }

  long badMessages() {
    return IntStream.range(0, messages).filter(this::isBad).count();
  }
}
