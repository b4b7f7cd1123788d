package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.Set;

/** One way to use Floatvalve, what it is compared with, and where it is measured. */
record Way(
    String name,
    Job job,
    Contestant ours,
    Contestant baseline,
    Set<Broker.Kind> brokers,
    Set<Row.Setting> settings,
    boolean showsColdStart) {

  /** Creates a way that is measured on both brokers, with small messages. */
  Way(String name, Job job, Contestant ours, Contestant baseline) {
    this(name, job, ours, baseline, Set.of(Broker.Kind.values()), Set.of(Row.Setting.SMALL), false);
  }

  Way in(Row.Setting... chosen) {
    return new Way(name, job, ours, baseline, brokers, Set.of(chosen), showsColdStart);
  }

  Way onlyOn(Broker.Kind broker) {
    return new Way(name, job, ours, baseline, Set.of(broker), settings, showsColdStart);
  }

  Way alsoCold() {
    return new Way(name, job, ours, baseline, brokers, settings, true);
  }
}
