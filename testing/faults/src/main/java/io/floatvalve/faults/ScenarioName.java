package io.floatvalve.faults;

import java.util.List;
import java.util.stream.Stream;

/** The scenarios of the command, each with the options that it accepts. */
enum ScenarioName {
  FAULTS(
      "broker seed episodes only repeat messages faults rate seconds log process nodes fault no-broker-duplicates",
      1),
  SETUPS("broker seed episodes only repeat parallel", 16),
  PARTIAL("broker seed episodes only repeat parallel", 30),
  DEPLOYMENTS("broker seed episodes only repeat parallel", 6),
  GROWING_PREFETCH("seed episodes only repeat", 1),
  NODE_CRASHES("seed episodes only repeat", 1),
  PAUSED_INSTANCE("seed episodes only repeat parallel", 16),
  PAUSED_BATCHES("seed episodes only repeat parallel", 16),
  BOOKS("broker database seed episodes only repeat", 1),
  IDLE("broker seconds", 1),
  SMALL_HEAP("broker seconds only repeat", 1),
  STEADY("minutes", 1);

  private final String options;
  final int defaultParallel;

  ScenarioName(String options, int defaultParallel) {
    this.options = options;
    this.defaultParallel = defaultParallel;
  }

  List<String> options() {
    return Stream.of(options.split(" ", -1)).map(name -> "--" + name).toList();
  }

  int defaultEpisodes() {
    return switch (this) {
      case FAULTS, IDLE, STEADY -> 1;
      case SMALL_HEAP -> 4;
      default -> 100;
    };
  }
}
