package examples.invoicing;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.DatabaseNode;
import io.floatvalve.testkit.FreePorts;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** The example service in a process of its own, with its log and its latencies in a folder. */
final class ServiceProcess implements AutoCloseable {
  private final int port = FreePorts.find(1).get(0);
  private final HttpClient http = HttpClient.newHttpClient();
  private final Path log;
  private final Process process;

  ServiceProcess(String brokerUri, DatabaseNode database, Path folder) throws IOException {
    log = folder.resolve("service.log");
    var builder = ChildJvm.of(Invoicing.class).options("-XX:TieredStopAtLevel=1").builder();
    builder
        .environment()
        .putAll(
            Map.of(
                "BROKER_URI",
                brokerUri,
                "DATABASE_URL",
                "jdbc:postgresql://127.0.0.1:" + database.port() + "/postgres?user=root",
                "HEALTH_HOST",
                "127.0.0.1",
                "HEALTH_PORT",
                Integer.toString(port),
                "LATENCY_FOLDER",
                folder.resolve("latency").toString()));
    process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    Runtime.getRuntime().addShutdownHook(new Thread(process::destroy));
  }

  String url(String path) {
    return "http://127.0.0.1:" + port + path;
  }

  /** Waits until the health endpoint says this, and returns its whole answer. */
  String awaitHealth(String part) {
    return eventually()
        .atMost(Duration.ofMinutes(2))
        .ignoreException(ConnectException.class)
        .until(this::health, text -> text.contains(part));
  }

  private String health() throws IOException, InterruptedException {
    if (!process.isAlive()) {
      throw new IllegalStateException("The service has ended: " + Files.readString(log));
    }
    var request = HttpRequest.newBuilder(URI.create(url("/health"))).build();
    return http.send(request, HttpResponse.BodyHandlers.ofString()).body().strip();
  }

  /** Sends SIGTERM, as Docker and Kubernetes do, and waits for the end. */
  void stop() throws InterruptedException {
    process.destroy();
    if (!process.waitFor(1, TimeUnit.MINUTES)) {
      throw new IllegalStateException("The service has not stopped. Its log is " + log);
    }
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
