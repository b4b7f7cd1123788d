package io.floatvalve.benchmarks.outbox;

import java.util.ArrayList;
import java.util.Collections;
import java.util.DoubleSummaryStatistics;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/** Prints figures as Markdown, with a column for each contestant. */
final class Table {
  private final Map<String, Map<Contestant, Figure>> lines = new LinkedHashMap<>();
  private final Set<Contestant> columns = EnumSet.noneOf(Contestant.class);

  void add(Contestant contestant, Figure figure) {
    columns.add(contestant);
    lines
        .computeIfAbsent(figure.label(), label -> new EnumMap<>(Contestant.class))
        .put(contestant, figure);
  }

  void print() {
    if (lines.isEmpty()) {
      return;
    }
    boolean compares = columns.stream().anyMatch(Contestant::isPeer);
    List<String> head = new ArrayList<>(columns.stream().map(Contestant::toString).toList());
    if (compares) {
      head.add("ratio to the best peer");
    }
    System.out.println();
    printLine("", head);
    printLine("---", Collections.nCopies(head.size(), "---"));
    lines.forEach(
        (label, figures) -> {
          List<String> cells = new ArrayList<>();
          for (Contestant column : columns) {
            cells.add(figures.containsKey(column) ? format(figures.get(column).value()) : "failed");
          }
          if (compares) {
            cells.add(ratio(figures));
          }
          printLine(label, cells);
        });
  }

  private static String ratio(Map<Contestant, Figure> figures) {
    Figure ours = figures.get(Contestant.FLOATVALVE);
    DoubleSummaryStatistics peers =
        figures.keySet().stream()
            .filter(Contestant::isPeer)
            .mapToDouble(peer -> figures.get(peer).value())
            .summaryStatistics();
    if (ours == null || ours.best() == Figure.Best.NONE || peers.getCount() == 0) {
      return "";
    }
    double best = ours.best() == Figure.Best.HIGHEST ? peers.getMax() : peers.getMin();
    return String.format(Locale.ROOT, "%.2f", ours.value() / best);
  }

  static String format(double value) {
    if (Double.isInfinite(value)) {
      return "not in time";
    }
    boolean whole = value >= 100 || value == Math.rint(value);
    return String.format(Locale.ROOT, whole ? "%,.0f" : "%.2f", value);
  }

  private static void printLine(String label, List<String> cells) {
    System.out.println("| " + label + " | " + String.join(" | ", cells) + " |");
  }
}
