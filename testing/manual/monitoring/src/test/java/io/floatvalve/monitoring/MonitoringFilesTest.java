package io.floatvalve.monitoring;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

@NeedsRabbit
final class MonitoringFilesTest {
  private static final Pattern SELECTOR = Pattern.compile("(floatvalve_\\w+)(?:[{]([^}]*)[}])?");

  private static List<String> lines = List.of();

  @BeforeAll
  static void scrape(RabbitNode node) throws IOException {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    try (var admin = AdminServer.start();
        var messaging =
            RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url()).build();
        var binder = new FloatvalveMetrics(messaging)) {
      messaging.declare("monitored");
      messaging.consumer("monitored").deadLetter("monitored.dead").start(delivery -> {});
      // The returned message causes a finding.
      messaging.publisher("monitored.missing").open().publishAsync(new byte[1]).join();
      eventually().until(() -> !messaging.health().findings().isEmpty());
      binder.bindTo(registry);
      lines = registry.scrape().lines().toList();
    }
  }

  @Test
  void dashboard_usesOnlySeriesThatExist() throws IOException {
    assertSeriesExist(String.join("\n", MonitoringFiles.dashboardQueries()));
  }

  @Test
  void alerts_useOnlySeriesThatExist() throws IOException {
    assertSeriesExist(Files.readString(MonitoringFiles.ALERTS));
  }

  private static void assertSeriesExist(String queries) {
    assertThat(SELECTOR.matcher(queries).results())
        .isNotEmpty()
        .filteredOn(each -> lines.stream().noneMatch(line -> selects(each, line)))
        .extracting(each -> each.group())
        .as("selectors without a series")
        .isEmpty();
  }

  /** Prometheus adds the label {@code job}. Of a pattern, only the name of the label is checked. */
  private static boolean selects(MatchResult selector, String line) {
    return line.startsWith(selector.group(1) + "{")
        && Stream.of(Objects.requireNonNullElse(selector.group(2), "").split(", ", -1))
            .filter(label -> !label.startsWith("job="))
            .allMatch(label -> line.contains(label.replaceFirst("[=!]~.*", "=")));
  }

  @Test
  void eachMetric_hasAHelpText() {

    assertThat(lines.stream().filter(line -> line.matches("# HELP \\w+ \\w.*")))
        .isNotEmpty()
        .hasSameSizeAs(lines.stream().filter(line -> line.startsWith("# TYPE")).toList());
  }

  @Test
  void metricsPage_listsTheGaugesOfHealthAndBacklog() throws IOException {
    String page = Files.readString(MonitoringFiles.ALERTS.resolveSibling("../metrics.md"));
    // The tests of the outbox check its metrics.
    String withoutOutbox = page.substring(0, page.indexOf("## Outbox and inbox"));

    assertThat(Pattern.compile("(?m)^[|] `(floatvalve[a-z.]+)`").matcher(withoutOutbox).results())
        .hasSize(4)
        .extracting(each -> "# TYPE " + each.group(1).replace('.', '_') + " gauge")
        .isSubsetOf(lines);
  }
}
