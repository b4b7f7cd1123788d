package services;

import io.floatvalve.testkit.ChildProcesses;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Starts a Spring Boot service in its own process, and sends requests to it. */
final class Service implements AutoCloseable {
  private static final Pattern PORT = Pattern.compile("Tomcat started on port (\\d+)");
  private static final Pattern STARTED = Pattern.compile("Started \\S+ in ([\\d.]+) seconds");

  static final String FLOATVALVE_JARS = ".*/(sdk-\\w+/.*|floatvalve-[^/]*\\.jar)";
  static final String SPRING_RABBIT_JARS =
      ".*/spring-(boot-|boot-starter-)?(amqp|rabbit)[^/]*\\.jar";

  /** Returned by {@link #order} if the connection was refused. */
  static final int REFUSED = 0;

  /** Returned by {@link #order} if the connection was lost before the answer. */
  static final int NO_ANSWER = -1;

  enum Kind {
    FLOATVALVE("floatvalve.uri"),
    SPRING_RABBIT("spring.rabbitmq.addresses");

    private final String address;

    Kind(String address) {
      this.address = address;
    }

    private List<String> command() {
      return this == FLOATVALVE
          ? List.of("-cp", classPathWithout(SPRING_RABBIT_JARS), "plain.OrdersApplication")
          : List.of("-cp", classPathWithout(FLOATVALVE_JARS), "springrabbit.OrdersApplication");
    }
  }

  private final Process process;
  private final HttpClient client =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
  private final CompletableFuture<Integer> port = new CompletableFuture<>();
  private final CompletableFuture<Double> startSeconds = new CompletableFuture<>();

  private Service(List<String> command, Path log) throws IOException {
    List<String> all = new ArrayList<>();
    all.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    // With these options, the JVM starts quickly.
    all.addAll(List.of("-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"));
    all.addAll(command);
    process = new ProcessBuilder(all).redirectErrorStream(true).start();
    Thread reader = new Thread(() -> readOutput(log), "service-log");
    reader.setDaemon(true);
    reader.start();
  }

  /** Starts the service and waits until it accepts requests. */
  static Service start(Kind kind, String broker) throws Exception {
    List<String> command = new ArrayList<>(kind.command());
    command.add("--" + kind.address + "=" + broker);
    command.add("--spring.datasource.url=" + database(kind) + ";DB_CLOSE_ON_EXIT=FALSE");
    return start(command, Path.of("target", kind + ".log"));
  }

  static Service start(List<String> command, Path log) throws Exception {
    List<String> all = new ArrayList<>(command);
    all.add("--server.port=0");
    Service service = new Service(all, log);
    Runtime.getRuntime().addShutdownHook(new Thread(service.process::destroyForcibly));
    service.startSeconds();
    return service;
  }

  static String database(Kind kind) {
    return "jdbc:h2:./target/" + kind;
  }

  static String classPathWithout(String pattern) {
    return Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
        .filter(each -> !each.matches(pattern))
        .collect(Collectors.joining(File.pathSeparator));
  }

  /** Copies the output of the service to a file. Reads the port and the start duration from it. */
  private void readOutput(Path log) {
    try (BufferedReader lines = process.inputReader();
        PrintWriter file = new PrintWriter(log.toFile())) {
      for (String line = lines.readLine(); line != null; line = lines.readLine()) {
        file.println(line);
        file.flush();
        Matcher found = PORT.matcher(line);
        if (found.find()) {
          port.complete(Integer.parseInt(found.group(1)));
        }
        found = STARTED.matcher(line);
        if (found.find()) {
          startSeconds.complete(Double.parseDouble(found.group(1)));
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } finally {
      startSeconds.completeExceptionally(
          new IllegalStateException("The service ended before it accepted requests, see " + log));
    }
  }

  /**
   * Returns the CPU time of the process. Unlike the elapsed time, it hardly depends on other
   * processes.
   */
  double cpuSeconds() {
    return process.info().totalCpuDuration().orElseThrow().toMillis() / 1000.0;
  }

  /** Returns how long the start took, as logged by Spring Boot. */
  double startSeconds() throws Exception {
    return startSeconds.get(5, TimeUnit.MINUTES);
  }

  /** Sends an order. Returns the HTTP status, {@link #REFUSED} or {@link #NO_ANSWER}. */
  int order(String id) {
    return post("{\"id\": \"" + id + "\", \"product\": \"pencil\", \"quantity\": 1}");
  }

  /** Like {@link #order}, for an order with other fields. */
  int post(String json) {
    HttpRequest.Builder request =
        request("/orders")
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(json));
    try {
      return client.send(request.build(), BodyHandlers.discarding()).statusCode();
    } catch (ConnectException e) {
      return REFUSED;
    } catch (IOException e) {
      return NO_ANSWER;
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  String get(String path) throws Exception {
    var response = client.send(request(path).build(), BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  private HttpRequest.Builder request(String path) {
    return HttpRequest.newBuilder(URI.create("http://localhost:" + port.join() + path))
        .timeout(Duration.ofMinutes(1));
  }

  /**
   * Sends SIGTERM. Unlike {@code Process.destroy}, this does not close the output of the process.
   */
  void terminate() {
    process.toHandle().destroy();
  }

  /** Sends SIGKILL and waits until the process has ended. */
  void kill() {
    process.toHandle().destroyForcibly();
    ChildProcesses.awaitEnd(process);
  }

  /** Sends SIGTERM and waits until the process has ended. */
  @Override
  public void close() {
    terminate();
    ChildProcesses.awaitEnd(process);
  }
}
