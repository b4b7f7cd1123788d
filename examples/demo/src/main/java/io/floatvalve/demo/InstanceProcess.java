package io.floatvalve.demo;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MINUTES;

import io.floatvalve.testkit.ChildJvm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/** Runs an {@link Instance} in its own JVM, as in production, so that the report can name it. */
final class InstanceProcess implements AutoCloseable {
  private static final String ENDED = "";

  private final Process process;
  private final Path log;
  private final BlockingQueue<String> answers = new LinkedBlockingQueue<>();

  InstanceProcess(String uri, Waits adaptive, Waits fixed, Path logs) throws IOException {
    log = logs.resolveSibling("instances.log");
    ProcessBuilder builder =
        ChildJvm.of(Instance.class, adaptive.queue(), fixed.queue(), logs.toString())
            .options("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
            .builder()
            .redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()));
    builder.environment().put("BROKER_URI", uri); // an argument would show its password
    process = builder.start();
    new Thread(() -> read(adaptive, fixed)).start();
  }

  private void read(Waits adaptive, Waits fixed) {
    process
        .inputReader(UTF_8)
        .lines()
        .map(line -> line.split(" ", -1))
        .forEach(
            words -> {
              switch (words[0]) {
                case "adaptive" -> adaptive.add(words[1], Long.parseLong(words[2]));
                case "fixed" -> fixed.add(words[1], Long.parseLong(words[2]));
                case "prefetch" -> answers.add(words[1]);
                default -> {} // a warning of the JVM
              }
            });
    answers.add(ENDED);
  }

  long pid() {
    return process.pid();
  }

  /** Waits until the instance has applied the change, and returns the prefetch that it had. */
  String setCallMillis(int millis) throws IOException, InterruptedException {
    process.outputWriter(UTF_8).append(millis + "\n").flush();
    String prefetch = answers.poll(2, MINUTES);
    if (prefetch == null || prefetch.equals(ENDED)) {
      throw new IOException("An instance does not answer. Its log is " + log);
    }
    return prefetch;
  }

  @Override
  public void close() throws IOException {
    process.getOutputStream().close();
    process.onExit().completeOnTimeout(process, 1, MINUTES).join().toHandle().destroyForcibly();
  }
}
