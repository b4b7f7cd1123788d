package io.floatvalve.benchmarks.incidents;

import java.util.random.RandomGenerator;

/** A service with four handlers, and what happens to it from second 27 to 43 of 75. */
enum Scenario {
  STEADY("none", 20, 120),
  UNEVEN_CALLS("none", 20, 50),
  BAD_MESSAGES("none", 20, 50),
  FEW_MESSAGES("none", 0.5, 200),
  DISTANT_BROKER("none", 20, 50),
  BUSY_HOUR("none", 10, 50),
  BATCHES("none", 20, 100),
  SLOWER_2("handler", 20, 120),
  SLOWER_3("handler", 20, 120),
  SLOWER_3_NO_BACKLOG("handler", 20, 30),
  SLOWER_40("handler", 20, 10),
  HALF_SLOWER_3("handler", 20, 120),
  SOME_SLOWER_40("handler", 20, 50),
  ALL_FAIL("failures", 20, 50),
  SOME_FAIL("failures", 20, 50),
  OUTAGE("failures", 20, 10),
  OUTAGE_WITH_TIMEOUTS("failures", 20, 10),
  ORDERED_OUTAGE("failures", 20, 10),
  BATCH_OUTAGE("failures", 20, 100),
  TRAFFIC("traffic", 20, 120),
  SLOW_NETWORK("broker", 20, 50),
  LATE_CONFIRMS("broker", 20, 50),
  QUOTA("broker", 20, 50),
  BROKER_RESTART("broker", 20, 50),
  PAUSED_JVM("pause", 20, 50),
  SERVICE_RESTART("restart", 20, 50);

  static final int FROM_MILLIS = 27_000;
  static final int TO_MILLIS = 43_000;
  static final int END_MILLIS = 75_000;

  final String cause;
  private final double perSecond;
  private final double callMillis;

  Scenario(String cause, double perSecond, double callMillis) {
    this.cause = cause;
    this.perSecond = perSecond;
    this.callMillis = callMillis;
  }

  static boolean isIncident(double millis) {
    return millis >= FROM_MILLIS && millis < TO_MILLIS;
  }

  double perSecond(boolean incident) {
    return incident && (this == TRAFFIC || this == BUSY_HOUR) ? 3 * perSecond : perSecond;
  }

  long callMillis(boolean incident, RandomGenerator random) {
    double spread = Math.exp(random.nextGaussian(0, this == UNEVEN_CALLS ? 0.9 : 0.15));
    return Math.round(callMillis * spread * (incident ? factor(random.nextDouble()) : 1));
  }

  private double factor(double chance) {
    return switch (this) {
      case SLOWER_2 -> 2;
      case SLOWER_3, SLOWER_3_NO_BACKLOG -> 3;
      case SLOWER_40 -> 40;
      case HALF_SLOWER_3 -> chance < 0.5 ? 3 : 1;
      case SOME_SLOWER_40 -> chance < 0.05 ? 40 : 1;
      case OUTAGE_WITH_TIMEOUTS -> 200;
      default -> 1;
    };
  }

  boolean failsInIncident(RandomGenerator random) {
    return cause.equals("failures") && (this != SOME_FAIL || random.nextDouble() < 0.3);
  }

  boolean backsOff() {
    return this == OUTAGE
        || this == OUTAGE_WITH_TIMEOUTS
        || this == ORDERED_OUTAGE
        || this == BATCH_OUTAGE;
  }

  /** A bad message fails in each attempt, also outside the incident. */
  boolean hasBadMessages() {
    return this == BAD_MESSAGES
        || this == OUTAGE
        || this == OUTAGE_WITH_TIMEOUTS
        || this == SLOWER_3;
  }
}
