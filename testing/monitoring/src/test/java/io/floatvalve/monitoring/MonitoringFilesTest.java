package io.floatvalve.monitoring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.test.InMemoryMessaging;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class MonitoringFilesTest {
  private static final Pattern SELECTOR = Pattern.compile("(floatvalve_\\w+)(?:[{]([^}]*)[}])?");

  private static List<String> scrape() {
    var registry = new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
    try (var messaging = InMemoryMessaging.create();
        var binder = new FloatvalveMetrics(messaging)) {
      messaging.publisher("orders").open();
      messaging.consumer("orders").start(delivery -> {});
      binder.bindTo(registry);
      return registry.scrape().lines().toList();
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
    List<String> lines = scrape();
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
            .allMatch(label -> line.contains(label.replaceFirst("~.*", "")));
  }

  @Test
  void eachMetric_hasAHelpText() {
    List<String> lines = scrape();

    assertThat(lines.stream().filter(line -> line.matches("# HELP \\w+ \\w.*")))
        .isNotEmpty()
        .hasSameSizeAs(lines.stream().filter(line -> line.startsWith("# TYPE")).toList());
  }
}
