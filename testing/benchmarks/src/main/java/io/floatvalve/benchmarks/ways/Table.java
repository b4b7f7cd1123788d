package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Comparison.Figure;
import io.floatvalve.benchmarks.broker.Broker;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;

/** The results, with one line for each way and broker, and one column for each setting. */
final class Table {
  private static final String HEAD =
      """
      Each cell has Floatvalve's messages per second and those of the baseline, then the median \
      ratio with its range. The noise is the largest difference between two runs of the baseline \
      in one round.

      """;

  private record Line(Way way, Broker.Kind broker) {}

  private final Map<Line, Map<Row.Setting, String>> lines =
      new TreeMap<>(
          Comparator.<Line>comparingInt(line -> Ways.ALL.indexOf(line.way))
              .thenComparing(Line::broker));

  /**
   * Adds a cell, and returns its text.
   *
   * @param again the second runs of the baseline, compared with its first
   */
  String add(Row row, Figure ours, Figure baseline, Figure again) {
    double noise = Math.max(again.highest(), 1 / again.lowest()) - 1;
    String cell =
        String.format(
            Locale.ROOT,
            "%,.0f / %,.0f: **%.2f** (%.2f to %.2f, noise %.0f %%)",
            ours.median(),
            baseline.median(),
            ours.ratio(),
            ours.lowest(),
            ours.highest(),
            100 * noise);
    lines
        .computeIfAbsent(new Line(row.way(), row.load().broker()), line -> new HashMap<>())
        .put(row.load().setting(), cell);
    return cell;
  }

  String markdown(long seed) {
    StringBuilder text = new StringBuilder(HEAD);
    text.append(
        String.format(
            Locale.ROOT,
            "| way | broker | baseline | %,d bytes | %,d bytes | %,d bytes, 20 ms away |\n",
            Row.Setting.SMALL.bytes(seed),
            Row.Setting.LARGE.bytes(seed),
            Row.Setting.FAR.bytes(seed)));
    text.append("| --- | --- | --- | --- | --- | --- |\n");
    lines.forEach(
        (line, cells) -> {
          StringJoiner columns = new StringJoiner(" | ", "| ", " |\n");
          columns.add(line.way.name()).add(line.broker.title).add(line.way.baseline().title());
          for (Row.Setting setting : Row.Setting.values()) {
            columns.add(cells.getOrDefault(setting, ""));
          }
          text.append(columns);
        });
    return text.toString();
  }
}
