package io.floatvalve.simulation.against;

import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The result of one service on one version, with one schedule of its threads.
 *
 * @param remark the codes of the findings, or why the run has failed
 */
record Run(Map<Figure, Double> figures, String remark) {
  double get(Figure figure) {
    return figures.getOrDefault(figure, 0.0);
  }

  /** Returns the line in which a run travels between two processes. */
  String toLine() {
    return figures.entrySet().stream()
            .map(each -> each.getKey() + "=" + each.getValue())
            .collect(Collectors.joining(" "))
        + "|"
        + remark.replaceAll("\\R", " ");
  }

  static Run ofLine(String line) {
    String[] parts = line.split("[|]", 2);
    Map<Figure, Double> figures = new EnumMap<>(Figure.class);
    Arrays.stream(parts[0].split(" ", -1))
        .filter(each -> !each.isEmpty())
        .map(each -> each.split("=", 2))
        .forEach(each -> figures.put(Figure.valueOf(each[0]), Double.valueOf(each[1])));
    return new Run(figures, parts[1]);
  }
}
