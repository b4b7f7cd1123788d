package io.floatvalve.simulation;

import io.floatvalve.Health.Finding;
import io.floatvalve.simulation.broker.Instance;
import java.util.List;

/** Checks the findings of all instances of a {@link RandomNight}, about once a minute. */
final class Diagnosis {
  private static final double PERIOD = 50;

  private final List<Instance> instances;
  private final RandomSetUp setUp;
  private double next = PERIOD;
  private int lostChannels;

  Diagnosis(List<Instance> instances, RandomSetUp setUp) {
    this.instances = instances;
    this.setUp = setUp;
  }

  /** After a lost channel, the instance that takes over needs time to notice the trouble. */
  boolean isDue(int lostChannelsNow) {
    boolean lostOne = lostChannelsNow > lostChannels;
    lostChannels = lostChannelsNow;
    if (!lostOne && Time.now() < next) {
      return false;
    }
    next = Time.now() + PERIOD;
    return !lostOne;
  }

  void require(String code, String text) {
    List<Finding> all = findings();
    setUp.require(
        all.stream().anyMatch(each -> each.code().equals(code) && each.problem().contains(text)),
        code + " lasts as long as the trouble, but the findings are " + all);
  }

  /** Only {@code explain()} shows the key that is blocked. */
  void requireKey(String key) {
    setUp.require(
        instances.stream().anyMatch(each -> each.explain().contains("Key: " + key + "\n")),
        "explain() names the blocked key " + key);
  }

  void requireNone() {
    List<Finding> all = findings();
    setUp.require(all.isEmpty(), "there is no finding without trouble, but there are " + all);
  }

  /** Must be called when all messages are handled. */
  void requireEnd() {
    Time.sleep(15);
    if (findings().stream().allMatch(each -> each.code().equals("rate-limit-near"))) {
      Time.sleep(50); // that finding reports the busiest second of the last minute
    }
    requireNone();
  }

  private List<Finding> findings() {
    return instances.stream().flatMap(each -> each.health().findings().stream()).toList();
  }
}
