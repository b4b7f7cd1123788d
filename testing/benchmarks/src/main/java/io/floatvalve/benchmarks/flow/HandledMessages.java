package io.floatvalve.benchmarks.flow;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/** Records which messages of a run were handled, and whether in order. */
final class HandledMessages {
  /** One call of a handler: it sleeps, and then these messages succeed. The others fail. */
  record Call(Set<Integer> succeeding, int millis) {}

  private final List<Job> jobs;
  private final int[] predecessors; // -1 for the first message of a sequence
  private final int[] attempts;
  private final FlowCase flowCase;
  private final BitSet handled = new BitSet();
  private int timed;
  private int outOfOrder;
  private int repeated;
  private boolean measuring = true;
  private boolean checksOrder = true;

  HandledMessages(FlowCase flowCase) {
    this.flowCase = flowCase;
    jobs = flowCase.workload().jobs();
    attempts = new int[jobs.size()];
    predecessors = new int[jobs.size()];
    Map<Integer, Integer> latest = new HashMap<>();
    for (int i = 0; i < jobs.size(); i++) {
      predecessors[i] = Objects.requireNonNullElse(latest.put(flowCase.sequenceOf(i), i), -1);
    }
  }

  /** Begins a call. In a batch, the messages that must follow a failed one fail with it. */
  synchronized Call begin(List<Integer> numbers) {
    Set<Integer> succeeding = new HashSet<>();
    Set<Integer> failedSequences = new HashSet<>();
    int millis = 0;
    for (int number : numbers) {
      int sequence = flowCase.sequenceOf(number);
      if (failedSequences.contains(sequence)) {
        continue;
      }
      int before = predecessors[number];
      if (checksOrder && before >= 0 && !handled.get(before) && !succeeding.contains(before)) {
        outOfOrder++;
      }
      if (measuring && attempts[number]++ < jobs.get(number).failures()) {
        failedSequences.add(sequence);
      } else {
        succeeding.add(number);
        millis = Math.max(millis, jobs.get(number).millis());
      }
    }
    return new Call(succeeding, measuring ? millis : 0);
  }

  synchronized void end(Call call) {
    for (int number : call.succeeding()) {
      if (handled.get(number)) {
        repeated += measuring ? 1 : 0;
      } else if (jobs.get(number).timed()) {
        timed++;
      }
      handled.set(number);
    }
  }

  /** Lets all further calls succeed at once. */
  synchronized void endMeasurement() {
    measuring = false;
  }

  synchronized void stopCheckingOrder() {
    checksOrder = false;
  }

  synchronized int timed() {
    return timed;
  }

  synchronized int missing() {
    return jobs.size() - handled.cardinality();
  }

  synchronized int firstMissing() {
    return handled.nextClearBit(0);
  }

  synchronized int repeated() {
    return repeated;
  }

  synchronized List<String> violations() {
    List<String> violations = new ArrayList<>();
    if (missing() > 0) {
      violations.add(missing() + " never handled");
    }
    if (outOfOrder > 0) {
      violations.add(outOfOrder + " out of order");
    }
    return violations;
  }
}
