package io.floatvalve.benchmarks.flow;

import io.floatvalve.testkit.Pairwise;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Random;
import java.util.Set;

/** One value of each dimension of the matrix. */
record Combination(Handler handler, Work work, Source source, Situation situation) {
  /** Returns all combinations, including the impossible ones. */
  static List<Combination> all() {
    List<Combination> all = new ArrayList<>();
    for (Handler handler : Handler.values()) {
      for (Work work : Work.values()) {
        for (Source source : Source.values()) {
          for (Situation situation : Situation.values()) {
            all.add(new Combination(handler, work, source, situation));
          }
        }
      }
    }
    return all;
  }

  /** Returns few combinations that together contain each possible pair of values. */
  static List<Combination> pairwise(long seed) {
    List<Combination> possible = new ArrayList<>(all());
    possible.removeIf(each -> each.whyImpossible().isPresent());
    return Pairwise.choose(possible, Combination::values, seed, Integer.MAX_VALUE);
  }

  Set<String> pairs() {
    return Pairwise.pairs(values());
  }

  Optional<String> whyImpossible() {
    if (handler == Handler.ORDERED && work == Work.FAILING_KEY) {
      return Optional.of("ordered with failing-key: all messages wait behind the first failure");
    }
    if (situation == Situation.SECOND_CONSUMER && source == Source.STREAM) {
      return Optional.of("stream with second-consumer: each consumer receives all messages");
    }
    if (situation == Situation.SECOND_CONSUMER
        && handler.keepsOrder()
        && (source == Source.CLASSIC || source == Source.QUORUM)) {
      return Optional.of(
          "any order with second-consumer on classic or quorum: it needs a single active consumer");
    }
    return Optional.empty();
  }

  String name() {
    return String.join("/", values()).toLowerCase(Locale.ROOT).replace('_', '-');
  }

  FlowCase toCase(long seed) {
    return new FlowCase(
        name(), handler, source, situation, work.workload(handler, new Random(seed)));
  }

  private List<String> values() {
    return List.of(handler.name(), work.name(), source.name(), situation.name());
  }
}
