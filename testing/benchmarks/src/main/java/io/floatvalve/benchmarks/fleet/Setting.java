package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Broker;

/** How the instances of a run consume. Each setting is a column of the results. */
enum Setting {
  DEFAULT("default", 0),
  /** The default once more, to show how much results vary. */
  AGAIN("again", 0),
  PREFETCH_4("4", 4),
  PREFETCH_32("32", 32),
  PREFETCH_250("250", 250),
  PREFETCH_1000("1000", 1_000),
  /** spring-rabbit or Pulsar's client. */
  PEER("peer", 0);

  /** The fixed prefetch, or 0 for the default of the library. */
  final int prefetch;

  private final String option;

  Setting(String option, int prefetch) {
    this.option = option;
    this.prefetch = prefetch;
  }

  String title(Broker.Kind broker) {
    return switch (this) {
      case DEFAULT -> "default";
      case AGAIN -> "default again";
      case PEER -> broker.peer;
      default -> "prefetch " + prefetch;
    };
  }

  /** Returns the name on the command line. */
  @Override
  public String toString() {
    return option;
  }
}
