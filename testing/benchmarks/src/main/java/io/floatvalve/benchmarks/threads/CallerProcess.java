package io.floatvalve.benchmarks.threads;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.benchmarks.broker.Broker;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.ChildProcesses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A running {@link Caller}, and its times in the current row. */
final class CallerProcess implements AutoCloseable {
  private static final int EXIT_SECONDS = 30;

  /** A run that takes longer is not repeated. */
  private static final int SLOW_SECONDS = 8;

  private final Process process;
  private final List<Double> seconds = new ArrayList<>();
  private int failures;

  CallerProcess(String classPath, Broker broker, boolean plain, Row.Use use) throws Exception {
    String queue = "threads-" + UUID.randomUUID();
    if (broker.kind() == Broker.Kind.RABBIT) {
      try (var messaging = RabbitMessaging.create(broker.address().url())) {
        messaging.declare(RabbitQueue.classic(queue));
      }
    }
    process =
        ChildJvm.of(
                Caller.class, broker.address().url(), queue, Boolean.toString(plain), use.name())
            .classPath(classPath)
            .options("-Xms512m", "-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off")
            // In a run of seconds, the work of the optimising compiler would decide the times.
            .options("-XX:TieredStopAtLevel=1")
            .options("--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow")
            .start();
    String unused = readLine();
  }

  private String readLine() throws IOException {
    String line = process.inputReader(UTF_8).readLine();
    if (line == null) {
      throw new IOException("A measured process has ended. The reason is above.");
    }
    return line;
  }

  private long begin(Row row) throws IOException {
    long began = System.nanoTime();
    process.outputWriter(UTF_8).append(row.name()).append('\n').flush();
    return began;
  }

  void run(Row row) throws IOException {
    if (seconds.stream().allMatch(each -> each < SLOW_SECONDS)) {
      long began = begin(row);
      failures = Math.max(failures, Integer.parseInt(readLine()));
      seconds.add(secondsSince(began));
    }
  }

  /** Returns the median of the runs, and forgets them. The first of several only warms up. */
  String takeResult() {
    List<Double> sorted = seconds.stream().skip(seconds.size() > 1 ? 1 : 0).sorted().toList();
    String failed = failures == 0 ? "" : String.format(Locale.ROOT, ", %,d failed", failures);
    seconds.clear();
    failures = 0;
    return format(sorted.get(sorted.size() / 2)) + failed;
  }

  /** Returns the time from the publish to the end of the process. */
  CompletableFuture<String> exit(Row row) throws IOException {
    long began = begin(row);
    return process
        .onExit()
        .thenApply(ended -> format(secondsSince(began)))
        .completeOnTimeout("over " + EXIT_SECONDS + " s", EXIT_SECONDS, TimeUnit.SECONDS);
  }

  private static double secondsSince(long nanos) {
    return (System.nanoTime() - nanos) / 1e9;
  }

  private static String format(double seconds) {
    return String.format(Locale.ROOT, seconds < 1 ? "%.3f s" : "%.2f s", seconds);
  }

  @Override
  public void close() {
    ChildProcesses.kill(process);
  }
}
