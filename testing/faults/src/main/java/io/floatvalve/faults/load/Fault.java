package io.floatvalve.faults.load;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;

/**
 * A failure of the broker, the network or the client's process that a test causes.
 *
 * @param redelivers whether messages may be sent or delivered again after this fault
 */
record Fault(String name, boolean redelivers, Action action) {
  /** Returns the faults with these names, or all faults if there is no name. */
  static List<Fault> select(List<Fault> all, List<String> names) {
    List<String> known = all.stream().map(Fault::name).toList();
    for (String name : names) {
      if (!known.contains(name)) {
        throw new IllegalArgumentException("There is no fault '" + name + "'. Use one of " + known);
      }
    }
    return all.stream().filter(each -> names.isEmpty() || names.contains(each.name())).toList();
  }

  /** Returns an endless sequence, in which no fault is repeated before all have had their turn. */
  static Iterator<Fault> inRandomOrder(List<Fault> faults, Random random) {
    return Stream.generate(() -> new ArrayList<>(faults))
        .flatMap(
            round -> {
              Collections.shuffle(round, random);
              return round.stream();
            })
        .iterator();
  }

  /** Causes the fault, ends it after some time, and returns. */
  @FunctionalInterface
  interface Action {
    void run() throws Exception;
  }
}
