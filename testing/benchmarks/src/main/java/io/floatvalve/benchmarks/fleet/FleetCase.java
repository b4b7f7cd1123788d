package io.floatvalve.benchmarks.fleet;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/** The messages of a case, the work that they cause, and what happens to the instances. */
final class FleetCase {
  static final int INSTANCES = 4;
  static final int HANDLERS = 4;
  static final Duration RETRY_DELAY = Duration.ofSeconds(1);
  static final Duration BATCH_WAIT = Duration.ofMillis(200);
  static final int BROKEN_SECONDS = 25;

  /** Says how long a call of a handler takes. */
  interface Work {
    int millis(int message, int instance, double second);
  }

  /** Means that an instance cannot reach the service that its handler calls. */
  static final class Outage extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  enum Action {
    JOIN,
    RESTART,
    PAUSE,
    RESUME,
    CUT_OFF,
    RECONNECT,
    SIGSTOP,
    SIGCONT,
    SIGKILL
  }

  record Step(int second, Action action, int instance) {}

  final String name;
  final String description;
  final List<Step> steps = new ArrayList<>();
  int messages;

  /** Messages per second, or 0 if all messages wait in the queue at the start. */
  int rate;

  /** How many messages come before the first one that is measured. */
  int unmeasured;

  int batch = 1;
  boolean failsOnce;

  /** The second from which all calls of the first instance are refused. */
  private double brokenFrom = Double.POSITIVE_INFINITY;

  Duration roundTrip = Duration.ZERO;
  Work work = (message, instance, second) -> 20;
  int limitSeconds = 35;

  /** After this time the runs need almost no processor, so the next case may begin. */
  int busySeconds = Integer.MAX_VALUE;

  boolean oneSettingAtATime;

  FleetCase(String name, String description) {
    this.name = name;
    this.description = description;
  }

  FleetCase backlog(int count) {
    messages = count;
    return this;
  }

  FleetCase steady(int perSecond, int seconds) {
    rate = perSecond;
    messages = perSecond * seconds;
    return this;
  }

  FleetCase measuredFrom(int message) {
    unmeasured = message;
    return this;
  }

  FleetCase work(Work millis) {
    work = millis;
    return this;
  }

  FleetCase millis(int millis) {
    return work((message, instance, second) -> millis);
  }

  FleetCase inBatchesOf(int size) {
    batch = size;
    return this;
  }

  FleetCase failingOnce() {
    failsOnce = true;
    return this;
  }

  FleetCase brokenFrom(int second) {
    brokenFrom = second;
    return this;
  }

  FleetCase roundTripMillis(int millis) {
    roundTrip = Duration.ofMillis(millis);
    return this;
  }

  FleetCase at(int second, Action action, int... instances) {
    for (int each : instances) {
      steps.add(new Step(second, action, each));
    }
    return this;
  }

  FleetCase cutOffAfter(int seconds) {
    limitSeconds = seconds;
    return this;
  }

  FleetCase quietAfter(int seconds) {
    busySeconds = seconds;
    return this;
  }

  FleetCase oneSettingAtATime() {
    oneSettingAtATime = true;
    return this;
  }

  boolean isBacklog() {
    return rate == 0;
  }

  boolean hasBrokenInstance() {
    return Double.isFinite(brokenFrom);
  }

  boolean refuses(int instance, double second) {
    return instance == 0 && second >= brokenFrom && second < brokenFrom + BROKEN_SECONDS;
  }

  double plannedSecond(int message) {
    return isBacklog() ? 0 : (double) message / rate;
  }

  boolean has(Action action, int instance) {
    return steps.stream().anyMatch(each -> each.action == action && each.instance == instance);
  }

  boolean needsProxy(int instance) {
    return has(Action.CUT_OFF, instance) || !roundTrip.isZero();
  }

  /** Returns how many proxies are open while the case runs with so many settings. */
  int proxies(int settings) {
    int perRun = (int) IntStream.range(0, INSTANCES).filter(this::needsProxy).count();
    return oneSettingAtATime ? perRun : settings * perRun;
  }

  boolean needsProcesses() {
    return steps.stream().anyMatch(each -> each.action.name().startsWith("SIG"));
  }
}
