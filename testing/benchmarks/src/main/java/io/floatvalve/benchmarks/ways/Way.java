package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import java.util.EnumMap;
import java.util.Map;

/**
 * One way to use Floatvalve, and what it is compared with.
 *
 * @param counts the usual number of messages in a run, for each broker that has this way
 */
record Way(String name, Run run, Baseline baseline, Map<Broker.Kind, Counts> counts) {
  /** Prepares a trial, measures it, and throws if messages are missing. */
  interface Run {
    Progress on(Trial trial) throws Exception;
  }

  record Baseline(String title, Run run) {}

  /** The number of messages in each {@link Row.Setting}. With 0, there is no such row. */
  record Counts(int small, int large, int far) {
    int of(Row.Setting setting) {
      return switch (setting) {
        case SMALL -> small;
        case LARGE -> large;
        case FAR -> far;
      };
    }
  }

  Way onlyNearby() {
    Map<Broker.Kind, Counts> nearby = new EnumMap<>(counts);
    nearby.replaceAll((broker, usual) -> new Counts(usual.small, usual.large, 0));
    return new Way(name, run, baseline, nearby);
  }

  Way onlyOnRabbit() {
    Map<Broker.Kind, Counts> rabbit = new EnumMap<>(counts);
    rabbit.remove(Broker.Kind.PULSAR);
    return new Way(name, run, baseline, rabbit);
  }
}
