package io.floatvalve.faults.books;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Compares the entries that were published with those that their messages have caused. */
final class Audit {
  enum Mistake {
    /** A committed entry has caused none. */
    LOST,
    /** It has caused a further one. */
    DOUBLED,
    /** Its message was handled before the commit, or in spite of a rollback. */
    EARLY,
    /** Its message was handled after a later one of its account. */
    OUT_OF_ORDER
  }

  private Audit() {}

  /** Returns each kind of mistake that was made, with the entries that it has affected. */
  static Map<Mistake, List<String>> of(List<Entry> published, List<Entry> handled) {
    Map<Mistake, List<String>> found = new EnumMap<>(Mistake.class);
    Map<Long, Entry> byId = new HashMap<>();
    published.forEach(each -> byId.put(each.id(), each));
    Set<Long> seen = new HashSet<>();
    Map<Integer, Integer> highest = new HashMap<>();
    for (Entry each : handled) {
      Entry cause = byId.get(each.cause());
      if (cause == null || each.early()) {
        add(found, Mistake.EARLY, cause == null ? each : cause);
      }
      if (cause == null) {
        continue;
      }
      if (!seen.add(cause.id())) {
        add(found, Mistake.DOUBLED, cause);
      } else if (highest.merge(cause.account(), cause.number(), Math::max) > cause.number()) {
        add(found, Mistake.OUT_OF_ORDER, cause);
      }
    }
    published.stream()
        .filter(each -> !seen.contains(each.id()))
        .forEach(each -> add(found, Mistake.LOST, each));
    return found;
  }

  private static void add(Map<Mistake, List<String>> found, Mistake mistake, Entry entry) {
    found
        .computeIfAbsent(mistake, kind -> new ArrayList<>())
        .add("number " + entry.number() + " of account " + entry.account());
  }
}
