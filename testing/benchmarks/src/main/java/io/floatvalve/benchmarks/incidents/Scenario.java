package io.floatvalve.benchmarks.incidents;

import java.util.random.RandomGenerator;

/** A service, and what happens to it in the middle of a run. */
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
  ONE_SLOWER_10("handler", 20, 50),
  ONE_FAILS("failures", 20, 50),
  ONE_OUTAGE("failures", 20, 50),
  MISSING_BINDING("binding", 20, 50),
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
  SERVICE_RESTART("restart", 20, 50),
  BURSTS("none", 10, 120),
  FOREIGN_BURSTS("none", 10, 120),
  LONG_JOBS("none", 0.4, 6_000),
  ROLLING_RESTART("none", 15, 120),
  HOT_KEY("keys", 20, 70),
  FAILING_KEY("keys", 20, 30),
  INSTANCES_GONE("instances", 15, 120),
  CUT_OFF("connection", 20, 50),
  FOREIGN_BURST("traffic", 10, 120);

  static final String TROUBLED_KEY = "customer-0";

  final String cause;
  private final double perSecond;
  private final double callMillis;

  Scenario(String cause, double perSecond, double callMillis) {
    this.cause = cause;
    this.perSecond = perSecond;
    this.callMillis = callMillis;
  }

  Shape shape(boolean fleet) {
    return switch (this) {
      case ROLLING_RESTART, INSTANCES_GONE -> Shape.FLEET;
      case HOT_KEY, FAILING_KEY -> Shape.LONG;
      case BURSTS, FOREIGN_BURSTS, LONG_JOBS, CUT_OFF, FOREIGN_BURST ->
          fleet ? Shape.FLEET : Shape.LONG;
      default -> fleet ? Shape.FLEET : Shape.SINGLE;
    };
  }

  /** Returns whether latencies alone cannot show the cause. */
  boolean needsFindings() {
    return hasKeys() || this == INSTANCES_GONE || this == CUT_OFF || this == FOREIGN_BURST;
  }

  /** Returns whether the broker's plain client publishes the messages. */
  boolean hasForeignProducer() {
    return this == FOREIGN_BURST || this == FOREIGN_BURSTS || this == LONG_JOBS;
  }

  boolean hasKeys() {
    return this == HOT_KEY || this == FAILING_KEY;
  }

  String key(boolean incident, RandomGenerator random) {
    return incident && this == HOT_KEY && random.nextDouble() < 0.9
        ? TROUBLED_KEY
        : "customer-" + random.nextInt(20);
  }

  boolean affectsOneInstance() {
    return this == ONE_SLOWER_10 || this == ONE_FAILS || this == ONE_OUTAGE || this == PAUSED_JVM;
  }

  double perSecond(Shape shape, double millis) {
    return switch (this) {
      case TRAFFIC, BUSY_HOUR -> shape.isIncident(millis) ? 3 * perSecond : perSecond;
      case FOREIGN_BURST ->
          millis >= shape.fromMillis && millis < shape.fromMillis + 6_000 ? 200 : perSecond;
      case BURSTS -> (millis + 20_000) % 55_000 < 2_000 ? 200 : perSecond;
      case FOREIGN_BURSTS -> (millis + 35_000) % 55_000 < 3_500 ? 200 : perSecond;
      default -> perSecond;
    };
  }

  long callMillis(Shape shape, boolean incident, RandomGenerator random) {
    double spread = Math.exp(random.nextGaussian(0, this == UNEVEN_CALLS ? 0.9 : shape.spread));
    return Math.round(
        shape.instances * callMillis * spread * (incident ? factor(random.nextDouble()) : 1));
  }

  private double factor(double chance) {
    return switch (this) {
      case SLOWER_2 -> 2;
      case SLOWER_3, SLOWER_3_NO_BACKLOG -> 3;
      case ONE_SLOWER_10 -> 10;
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
        || this == ONE_OUTAGE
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
