package io.floatvalve.benchmarks.fleet;

import io.floatvalve.benchmarks.broker.Broker;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Formats results as Markdown tables. */
record FleetTables(List<Row> rows, List<Setting> settings) {
  /** Returns all figures of a case, with a line for each setting. */
  static String details(Row row, List<Setting> settings) {
    List<List<String>> lines = new ArrayList<>();
    String title =
        String.format(
            Locale.ROOT,
            "%s on %s, CPU %.0f %%, goal met: %s",
            row.plan().name,
            row.broker().title,
            100 * row.cpuLoad(),
            row.verdict());
    lines.add(List.of(title, "done", "p50", "p99", "max", "duplicates", "missing"));
    for (Setting setting : settings) {
      Result result = row.result(setting);
      lines.add(
          List.of(
              setting.title(row.broker()),
              result.done().toString(),
              result.p50().toString(),
              result.p99().toString(),
              result.max().toString(),
              Integer.toString(result.duplicates()),
              Integer.toString(result.missing())));
    }
    return table(lines);
  }

  /** Returns the deciding figures on each broker, and the worst cases. */
  String summary() {
    return figures() + "\n" + worstCases();
  }

  private String figures() {
    return brokers().stream().map(this::figures).collect(Collectors.joining("\n"));
  }

  static String descriptions() {
    List<List<String>> lines = new ArrayList<>();
    lines.add(List.of("case", "what happens"));
    FleetCases.ALL.forEach(each -> lines.add(List.of("`" + each.name + "`", each.description)));
    return table(lines);
  }

  private String figures(Broker.Kind broker) {
    List<String> header = new ArrayList<>(List.of(broker.title, "seconds"));
    settings.forEach(each -> header.add(each.title(broker)));
    List<List<String>> lines = new ArrayList<>(List.of(header));
    for (Row row : rowsOn(broker)) {
      List<String> line = new ArrayList<>(List.of("`" + row.plan().name + "`", row.figureName()));
      settings.forEach(each -> line.add(row.figure(each).toString()));
      lines.add(line);
    }
    return table(lines) + duplicates(broker);
  }

  /** Returns a table of the cases that had duplicates, or nothing if none had. */
  private String duplicates(Broker.Kind broker) {
    List<String> header = new ArrayList<>(List.of("duplicates on " + broker.title));
    settings.forEach(each -> header.add(each.title(broker)));
    List<List<String>> lines = new ArrayList<>(List.of(header));
    for (Row row : rowsOn(broker)) {
      if (settings.stream().anyMatch(each -> row.result(each).duplicates() > 0)) {
        List<String> line = new ArrayList<>(List.of("`" + row.plan().name + "`"));
        settings.forEach(each -> line.add(Integer.toString(row.result(each).duplicates())));
        lines.add(line);
      }
    }
    return lines.size() == 1 ? "" : "\n" + table(lines);
  }

  private String worstCases() {
    List<String> header = new ArrayList<>(List.of("worst case, against the best setting"));
    brokers().forEach(each -> header.add(each.title));
    List<List<String>> lines = new ArrayList<>(List.of(header));
    for (Setting setting : settings) {
      List<String> line = new ArrayList<>();
      line.add(brokers().stream().map(setting::title).distinct().collect(Collectors.joining(", ")));
      brokers().forEach(each -> line.add(worstCase(setting, each)));
      lines.add(line);
    }
    return table(lines);
  }

  private String worstCase(Setting setting, Broker.Kind broker) {
    Row worst =
        rowsOn(broker).stream()
            .max(Comparator.comparingDouble(each -> each.ratioToBest(setting)))
            .orElseThrow();
    // Any run that was cut off could have become the worst one.
    boolean cutOff = rowsOn(broker).stream().anyMatch(each -> each.figure(setting).atLeast());
    return String.format(
        Locale.ROOT,
        "%s%.1f × (`%s`)",
        cutOff ? "> " : "",
        worst.ratioToBest(setting),
        worst.plan().name);
  }

  private List<Broker.Kind> brokers() {
    return rows.stream().map(Row::broker).distinct().sorted().toList();
  }

  private List<Row> rowsOn(Broker.Kind broker) {
    return rows.stream()
        .filter(each -> each.broker() == broker)
        .sorted(Comparator.comparingInt(each -> FleetCases.ALL.indexOf(each.plan())))
        .toList();
  }

  private static String table(List<List<String>> lines) {
    List<String> text = new ArrayList<>();
    lines.forEach(each -> text.add("| " + String.join(" | ", each) + " |\n"));
    text.add(1, "| --- ".repeat(lines.get(0).size()) + "|\n");
    return String.join("", text);
  }
}
