package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.broker.Broker;
import java.util.Set;

/** One way to use Floatvalve, what it is compared with, and where it is measured. */
record Way(
    String name, Run run, Baseline baseline, Set<Broker.Kind> brokers, Set<Row.Setting> settings) {
  /** Prepares a trial, measures it, and throws if messages are missing. */
  interface Run {
    Progress on(Trial trial) throws Exception;
  }

  record Baseline(String title, Run run) {}

  /** Creates a way that is measured on both brokers, with small messages. */
  Way(String name, Run run, Baseline baseline) {
    this(name, run, baseline, Set.of(Broker.Kind.values()), Set.of(Row.Setting.SMALL));
  }

  Way in(Row.Setting... chosen) {
    return new Way(name, run, baseline, brokers, Set.of(chosen));
  }

  Way onlyOn(Broker.Kind broker) {
    return new Way(name, run, baseline, Set.of(broker), settings);
  }
}
