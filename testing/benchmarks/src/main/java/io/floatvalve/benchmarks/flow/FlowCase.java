package io.floatvalve.benchmarks.flow;

import java.util.Collections;
import java.util.HashMap;
import java.util.Map;

/** One row of the benchmark. */
record FlowCase(
    String name, Handler handler, Source source, Situation situation, Workload workload) {
  private static final int BUSY_MESSAGES_PER_SECOND = 4_000;

  /** Returns a value that is equal for messages which must be handled in order. */
  int sequenceOf(int number) {
    if (!handler.keepsOrder()) {
      return number;
    }
    return handler.isKeyed() || source.partitions > 1 ? workload.jobs().get(number).key() : 0;
  }

  /**
   * Returns the time that the handlers, the rate limit and the order need if the broker needs none.
   */
  double idealSeconds() {
    Map<Integer, Double> sequences = new HashMap<>();
    double millis = 0;
    for (int i = 0; i < workload.jobs().size(); i++) {
      Job job = workload.jobs().get(i);
      if (job.timed()) {
        double share = (double) job.millis() / workload.batch();
        millis +=
            Math.max(share / workload.handlers(), workload.rate() == 0 ? 0 : 1e3 / workload.rate());
        sequences.merge(
            sequenceOf(i), share + (double) job.failures() * workload.retryMillis(), Double::sum);
      }
    }
    if (isShared()) {
      millis *= (1 + Situation.AFTER) / 2;
    }
    return Math.max(millis, Collections.max(sequences.values())) / 1e3;
  }

  private boolean isShared() {
    return situation == Situation.SECOND_CONSUMER
        && source != Source.SINGLE_ACTIVE
        && (handler != Handler.ORDERED || source.partitions > 1);
  }

  /** Returns whether runs at the same time would compete for the processor. */
  boolean needsTheMachine() {
    return workload.jobs().size() / idealSeconds() > BUSY_MESSAGES_PER_SECOND;
  }
}
