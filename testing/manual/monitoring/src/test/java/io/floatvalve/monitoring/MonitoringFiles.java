package io.floatvalve.monitoring;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The dashboard and the alert rules that the manual offers. */
final class MonitoringFiles {
  static final Path ALERTS = Path.of("../../../docs/monitoring/alerts.yml").toAbsolutePath();
  private static final Path DASHBOARD = ALERTS.resolveSibling("dashboard.json");

  private MonitoringFiles() {}

  /** Returns the queries of all panels and variables, with values in place of the variables. */
  static List<String> dashboardQueries() throws IOException {
    JsonNode dashboard = JsonMapper.shared().readTree(Files.readString(DASHBOARD));
    Stream<String> ofVariables =
        dashboard.findValuesAsString("query").stream()
            .filter(each -> each.startsWith("label_values"))
            .map(each -> each.replaceFirst("label_values[(](.*), (\\w+)[)]", "count by ($2) ($1)"));
    return Stream.concat(ofVariables, dashboard.findValuesAsString("expr").stream())
        .map(
            each ->
                each.replace("$__rate_interval", "1m")
                    .replaceAll("[$](job|publisher|consumer)", ".*"))
        .toList();
  }

  static List<String> alertNames() throws IOException {
    return Pattern.compile("- alert: (\\w+)")
        .matcher(Files.readString(ALERTS))
        .results()
        .map(each -> each.group(1))
        .toList();
  }
}
