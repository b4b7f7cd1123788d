package io.floatvalve.monitoring;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/**
 * Runs the dashboard's queries and the alert rules in a private Prometheus that scrapes two
 * processes. The program is {@code FLOATVALVE_PROMETHEUS}, or {@code prometheus} on the path.
 */
@Tag("long")
final class PrometheusTest {
  private static final String PROGRAM =
      System.getenv().getOrDefault("FLOATVALVE_PROMETHEUS", "prometheus");
  private static final String CONFIGURATION =
      """
      global: {scrape_interval: 2s, evaluation_interval: 1s}
      rule_files: ['%s']
      scrape_configs:
        - job_name: shop
          static_configs: [{targets: ['127.0.0.1:%d', '127.0.0.1:%d']}]
      """;

  private final List<Process> processes = new ArrayList<>();
  private final HttpClient http = HttpClient.newHttpClient();
  private String address = "";

  @TempDir(cleanup = CleanupMode.ON_SUCCESS)
  Path folder;

  @AfterEach
  void stopProcesses() throws InterruptedException {
    for (Process each : processes) {
      each.destroyForcibly().waitFor();
    }
  }

  @Test
  @Timeout(600)
  void eachQuery_hasData_andEachAlertFindsItsProblem() throws Exception {
    assumeTrue(isInstalled(), "FLOATVALVE_PROMETHEUS must be the path of the program prometheus");
    try (RabbitNode node = RabbitNode.startManaged()) {
      int fastPort = freePort();
      int slowPort = freePort();
      Process fast = startApplication(node, fastPort, 90, 0);
      startApplication(node, slowPort, 10, 40_000);
      startPrometheus(fastPort, slowPort);

      awaitScraped(this::assertProcessesAreCombined);
      eventually().during(Duration.ofSeconds(4)).until(this::activeAlerts, List::isEmpty);

      fast.getOutputStream().write(1);
      fast.getOutputStream().flush();
      List<String> ofBroker =
          List.of(
              "FloatvalvePublisherBlocked",
              "FloatvalvePublisherDisconnected",
              "FloatvalveConsumerDisconnected",
              "FloatvalveDown");
      List<String> ofApplication = new ArrayList<>(MonitoringFiles.alertNames());
      ofApplication.removeAll(ofBroker);
      awaitScraped(() -> assertThat(activeAlerts()).hasSameElementsAs(ofApplication));
      for (String each : MonitoringFiles.dashboardQueries()) {
        assertThat(query(each)).as(each).anyMatch(Double::isFinite);
      }

      assertThat(query("max(floatvalve_consumer_dead_letters{destination='dead'})"))
          .containsExactly(1.0);
      assertThat(query("count(ALERTS{alertname='FloatvalveFinding', code='handlers-failing'})"))
          .containsExactly(1.0);

      node.setMemoryAlarm(true);
      awaitScraped(() -> assertThat(activeAlerts()).contains(ofBroker.get(0)));
      node.kill();
      awaitScraped(() -> assertThat(activeAlerts()).containsAll(ofBroker.subList(1, 4)));
    }
  }

  /** One process has 90 fast orders, and the other has 10 that took 40 seconds. */
  private void assertProcessesAreCombined() throws Exception {
    String buckets = "sum by (le) (floatvalve_publisher_latency_buckets_total{stage='publish'})";
    assertThat(query("sum(floatvalve_consumer_messages_total)")).containsExactly(100.0);
    assertThat(query("sum(floatvalve_health_status{status='up'})")).containsExactly(2.0);
    assertThat(query("floatvalve_consumer_backlog")).containsExactly(0.0, 0.0);
    assertThat(query("max(" + buckets + ")")).containsExactly(100.0);
    assertThat(query("histogram_quantile(0.89, " + buckets + ")").get(0)).isLessThan(10);
    assertThat(query("histogram_quantile(0.91, " + buckets + ")").get(0)).isBetween(30.0, 60.0);
  }

  private static void awaitScraped(ThrowingRunnable check) {
    eventually()
        .atMost(Duration.ofSeconds(70))
        .pollInterval(Duration.ofMillis(500))
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(check);
  }

  /** Includes pending alerts, so that the test need not wait for their minutes. */
  private List<String> activeAlerts() throws Exception {
    JsonNode alerts = get("alerts");
    assertThat(alerts.findValuesAsString("summary"))
        .noneMatch(text -> text.contains("''") || text.contains("<"));
    return alerts.findValuesAsString("alertname");
  }

  private List<Double> query(String query) throws Exception {
    return get("query?query=" + URLEncoder.encode(query, UTF_8)).findValues("value").stream()
        .map(sample -> Double.valueOf(sample.get(1).asString()))
        .toList();
  }

  private JsonNode get(String path) throws Exception {
    var request = HttpRequest.newBuilder(URI.create("http://" + address + "/api/v1/" + path));
    var response = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return JsonMapper.shared().readTree(response.body());
  }

  private static boolean isInstalled() throws InterruptedException {
    try {
      return new ProcessBuilder(PROGRAM, "--version").start().waitFor() == 0;
    } catch (IOException e) {
      return false;
    }
  }

  private void startPrometheus(int firstPort, int secondPort) throws IOException {
    Path file =
        Files.writeString(
            folder.resolve("prometheus.yml"),
            CONFIGURATION.formatted(MonitoringFiles.ALERTS, firstPort, secondPort));
    address = "127.0.0.1:" + freePort();
    start(
        new ProcessBuilder(
            PROGRAM,
            "--config.file=" + file,
            "--storage.tsdb.path=" + folder.resolve("data"),
            "--web.listen-address=" + address));
  }

  private Process startApplication(RabbitNode node, int port, int orders, int latencyMillis)
      throws IOException {
    return start(
        ChildJvm.of(MonitoredApplication.class, node.uri(), "" + port, "" + orders)
            .arguments(List.of("" + latencyMillis, node.managementUrl()))
            .options("-XX:TieredStopAtLevel=1")
            .builder());
  }

  private Process start(ProcessBuilder command) throws IOException {
    Process process =
        command
            .redirectErrorStream(true)
            .redirectOutput(folder.resolve(processes.size() + ".log").toFile())
            .start();
    processes.add(process);
    return process;
  }

  private static int freePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return socket.getLocalPort();
    }
  }
}
