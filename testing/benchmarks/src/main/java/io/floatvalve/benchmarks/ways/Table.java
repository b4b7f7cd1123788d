package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.Comparator;
import java.util.List;

/** Writes the results as Markdown, with one table for each broker, and one for cold JVMs. */
final class Table {
  private static final String HEAD =
      """
      | way | baseline | Floatvalve, messages a second | baseline | ratio | range | baseline against itself | ratio with the start | ratio of CPU time |
      | --- | --- | --- | --- | --- | --- | --- | --- | --- |
      """;
  private static final String COLD_HEAD =
      """
      | time until a new JVM has 80 % of its rate | baseline | Floatvalve | baseline |
      | --- | --- | --- | --- |
      """;

  private Table() {}

  static String of(List<Figures> results) {
    List<Figures> sorted =
        results.stream()
            .sorted(
                Comparator.<Figures>comparingInt(each -> Ways.ALL.indexOf(each.row().way()))
                    .thenComparing(each -> each.row().load().setting()))
            .toList();
    StringBuilder text = new StringBuilder();
    StringBuilder cold = new StringBuilder();
    for (Broker.Kind broker : Broker.Kind.values()) {
      StringBuilder lines = new StringBuilder();
      for (Figures each : sorted) {
        Row row = each.row();
        if (row.load().broker() == broker) {
          lines.append(line(title(row), row, each.cells()));
          String coldCells = each.coldCells();
          if (coldCells != null) {
            cold.append(line(title(row) + " on " + broker.title, row, coldCells));
          }
        }
      }
      append(text, "### " + broker.title + "\n\n" + HEAD, lines);
    }
    append(text, "### A cold service\n\n" + COLD_HEAD, cold);
    return text.toString();
  }

  private static void append(StringBuilder text, String head, CharSequence lines) {
    if (!lines.isEmpty()) {
      text.append('\n').append(head).append(lines);
    }
  }

  private static String line(String title, Row row, String cells) {
    return "| %s | %s | %s |\n".formatted(title, row.way().baseline().title(), cells);
  }

  private static String title(Row row) {
    return row.way().name()
        + switch (row.load().setting()) {
          case SMALL -> "";
          case LARGE -> ", large";
          case FAR -> ", far";
        };
  }
}
