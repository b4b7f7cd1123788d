package io.floatvalve.benchmarks.incidents;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Runs {@link Billing}, and collects the latencies that it prints. */
final class BillingProcess implements AutoCloseable {
  private final Map<String, Long> microsByNumber;

  private final List<String> command = new ArrayList<>();
  private volatile Process process;

  BillingProcess(Map<String, Long> microsByNumber, String... arguments) throws IOException {
    this.microsByNumber = microsByNumber;
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"));
    command.addAll(List.of("-Xlog:disable", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), Billing.class.getName()));
    command.addAll(List.of(arguments));
    start();
  }

  void start() throws IOException {
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    BufferedReader output = process.inputReader(UTF_8);
    String first = output.readLine();
    if (first == null) {
      throw new IOException("the service did not start");
    }
    collect(first);
    new Thread(() -> output.lines().forEach(this::collect)).start();
  }

  private void collect(String line) {
    int space = line.indexOf(' ');
    if (space > 0) {
      microsByNumber.put(line.substring(0, space), Long.valueOf(line.substring(space + 1)));
    }
  }

  long pid() {
    return process.pid();
  }

  void signal(String name) throws IOException, InterruptedException {
    if (new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor()
        != 0) {
      throw new IOException("cannot send the signal " + name + " to the service");
    }
  }

  void stop() throws IOException, InterruptedException {
    process.getOutputStream().close();
    if (!process.waitFor(1, TimeUnit.MINUTES)) {
      throw new IOException("the service did not stop");
    }
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
