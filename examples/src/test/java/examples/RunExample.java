package examples;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.floatvalve.testkit.ChildJvm;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.util.List;

/** Runs an example in a separate process. Used by {@code examples/run} and by tests. */
final class RunExample {
  private static final int LIMIT_SECONDS = 120;

  private RunExample() {}

  /**
   * The arguments are the name of an example and the address of a broker. Without an address,
   * starts a broker, or uses the RabbitMQ that {@code FLOATVALVE_RABBIT} names.
   */
  public static void main(String[] args) throws Exception {
    int exitCode;
    if (args.length > 1) {
      exitCode = run(args[0], args[1], Redirect.INHERIT);
    } else if (args[0].endsWith("OnPulsar")) {
      try (PulsarNode node = PulsarNode.start()) {
        exitCode = run(args[0], node, Redirect.INHERIT);
      }
    } else {
      try (RabbitNode node = RabbitNode.findOrStart()) {
        exitCode = run(args[0], node.uri(), Redirect.INHERIT);
      }
    }
    System.exit(exitCode);
  }

  static int run(String name, PulsarNode node, Redirect output) throws Exception {
    if (name.equals("RateLimitOnPulsar")) {
      node.rest().createTopic("limited");
      node.rest().topicLimits("limited").setPublishRate(Rate.ofMessages(100));
    }
    return run(name, node.serviceUrl(), output);
  }

  /** Returns the exit code, or -1 if the example was still running after two minutes. */
  static int run(String name, String uri, Redirect output)
      throws IOException, InterruptedException {
    Process process =
        new ChildJvm("examples." + name)
            .arguments(List.of(uri))
            .options("-XX:TieredStopAtLevel=1", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
            .builder()
            .redirectErrorStream(true)
            .redirectOutput(output)
            .start();
    try {
      if (name.equals("ShutdownOnSigterm") && !process.waitFor(5, SECONDS)) {
        File file = output.file();
        if (file != null) { // a busy machine needs longer to start the first handler
          eventually()
              .atMost(LIMIT_SECONDS, SECONDS)
              .until(() -> Files.readString(file.toPath()).contains("Begin"));
        }
        process.destroy(); // sends SIGTERM
        return process.waitFor(LIMIT_SECONDS, SECONDS) && process.exitValue() == 128 + 15 ? 0 : -1;
      }
      return process.waitFor(LIMIT_SECONDS, SECONDS) ? process.exitValue() : -1;
    } finally {
      process.destroyForcibly();
    }
  }
}
