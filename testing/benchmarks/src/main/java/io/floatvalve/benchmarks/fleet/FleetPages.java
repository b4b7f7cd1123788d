package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.ResultsSection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;

/** Writes the results of a whole run into the README and the manual. */
final class FleetPages {
  private static final ResultsSection SECTION = new ResultsSection("fleet");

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
    SECTION.replace(root.resolve("README.md"), new FleetTables(rows, shown).worstCases());
    SECTION.replace(
        root.resolve("docs/benchmarks.md"),
        FleetTables.descriptions() + "\n" + new FleetTables(rows, all).figures());
  }
}
