package io.floatvalve.benchmarks.fleet;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/** Writes the results of a whole run into the README and the manual. */
final class FleetPages {
  private static final String BEGIN = "<!-- written by testing/benchmarks/run fleet --write -->\n";
  private static final String END = "<!-- end of the results -->\n";

  private FleetPages() {}

  static void write(Path root, List<Row> rows) throws IOException {
    List<Setting> all = List.of(Setting.values());
    List<Setting> shown = all.stream().filter(each -> each != Setting.AGAIN).toList();
    List<Row> slowInstance =
        rows.stream()
            .filter(each -> each.plan().equals(FleetCases.SLOW_INSTANCE))
            .sorted(Comparator.comparing(Row::broker))
            .toList();
    String title = "One of four instances turns slow: 99 % of the messages are handled within";
    Files.writeString(
        root.resolve("docs/images/fleet.svg"), FleetChart.toSvg(title, slowInstance, shown));
    replace(root.resolve("README.md"), new FleetTables(rows, shown).worstCases());
    replace(
        root.resolve("docs/benchmarks.md"),
        FleetTables.descriptions() + "\n" + new FleetTables(rows, all).summary());
  }

  private static void replace(Path page, String tables) throws IOException {
    String text = Files.readString(page);
    int begin = text.indexOf(BEGIN);
    int end = text.indexOf(END, begin);
    if (begin < 0 || end < 0) {
      throw new IOException(page + " has no place for the results. Add the lines\n" + BEGIN + END);
    }
    Files.writeString(
        page, text.substring(0, begin) + BEGIN + "\n" + tables + "\n" + text.substring(end));
  }
}
