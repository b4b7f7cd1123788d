package io.floatvalve.testkit;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.function.Function;

/** Chooses few combinations that together contain many different pairs of values. */
public final class Pairwise {
  private Pairwise() {}

  /** Stops at the limit, or as soon as each possible pair is in a chosen combination. */
  public static <T> List<T> choose(
      List<T> possible, Function<T, List<String>> values, long seed, int limit) {
    List<T> shuffled = new ArrayList<>(possible);
    Collections.shuffle(shuffled, new Random(seed));
    Map<T, Set<String>> newPairs = new LinkedHashMap<>();
    shuffled.forEach(each -> newPairs.put(each, pairs(values.apply(each))));
    List<T> chosen = new ArrayList<>();
    while (!newPairs.isEmpty() && chosen.size() < limit) {
      T best =
          Collections.max(
                  newPairs.entrySet(), Comparator.comparingInt(each -> each.getValue().size()))
              .getKey();
      chosen.add(best);
      Set<String> covered = pairs(values.apply(best));
      newPairs.values().forEach(each -> each.removeAll(covered));
      newPairs.values().removeIf(Set::isEmpty);
    }
    return chosen;
  }

  /** Returns each pair of these values, which must differ from each other. */
  public static Set<String> pairs(List<String> values) {
    Set<String> pairs = new HashSet<>();
    for (int i = 0; i < values.size(); i++) {
      for (int j = 0; j < i; j++) {
        pairs.add(values.get(j) + " " + values.get(i));
      }
    }
    return pairs;
  }
}
