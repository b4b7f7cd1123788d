package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalDouble;
import java.util.function.Predicate;

/**
 * The results of one case on one broker.
 *
 * @param cpuLoad the share of the machine's processors that was in use while the case was busy
 */
record Row(FleetCase plan, Broker.Kind broker, Map<Setting, Result> results, double cpuLoad) {
  private static final double TOLERATED_FACTOR = 1.25;

  /** Differences between shorter times are mostly noise, and would decide the worst cases. */
  private static final double SHORT_SECONDS = 0.5;

  /** How long a message may take beside a broken instance. */
  private static final double TOLERATED_DELAY_SECONDS = 10;

  Result result(Setting setting) {
    return Objects.requireNonNull(results.get(setting));
  }

  String figureName() {
    if (plan.hasBrokenInstance()) {
      return "max";
    }
    return plan.isBacklog() ? "done" : "p99";
  }

  /** Returns the figure that decides this case. */
  Seconds figure(Setting setting) {
    if (plan.hasBrokenInstance()) {
      return result(setting).max();
    }
    return plan.isBacklog() ? result(setting).done() : result(setting).p99();
  }

  /** Says whether the default meets the goal. */
  String verdict() {
    OptionalDouble goal = goal();
    if (goal.isEmpty() || !results.containsKey(Setting.DEFAULT)) {
      return "–";
    }
    Seconds own = figure(Setting.DEFAULT);
    return !own.atLeast() && own.value() <= goal.getAsDouble() ? "yes" : "**no**";
  }

  private OptionalDouble goal() {
    if (plan.hasBrokenInstance()) {
      return OptionalDouble.of(TOLERATED_DELAY_SECONDS);
    }
    return best(each -> each.prefetch > 0).stream()
        .map(bestFixed -> TOLERATED_FACTOR * bestFixed + SHORT_SECONDS)
        .findAny();
  }

  /** Divides by the best setting, peers included. Times below 0.5 s count as 0.5 s. */
  double ratioToBest(Setting setting) {
    double best = best(each -> each != Setting.AGAIN || each == setting).orElseThrow();
    return Math.max(figure(setting).value(), SHORT_SECONDS) / Math.max(best, SHORT_SECONDS);
  }

  boolean lostMessages() {
    return results.values().stream().anyMatch(each -> each.missing() > 0);
  }

  private OptionalDouble best(Predicate<Setting> among) {
    return results.keySet().stream().filter(among).mapToDouble(each -> figure(each).value()).min();
  }
}
