package io.floatvalve.demo;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.slf4j.LoggerFactory;

/**
 * Runs the parts of the demo: {@link Outcomes}, {@link Payments}, {@link Prefetch} and {@link
 * Report}.
 */
final class Demo {
  private static final Path FOLDER = Path.of("target/demo");

  private Demo() {}

  /**
   * Ends this process: with code 1 if a message is missing, the books do not balance, or the demo
   * could not run.
   */
  static void run(Callable<DemoBroker> start) {
    boolean complete = false;
    try (DemoBroker broker = start.call()) {
      complete = showAll(broker);
    } catch (Exception e) {
      LoggerFactory.getLogger(Demo.class).error("The demo failed", e);
      String reason = String.valueOf(e.getMessage()).lines().findFirst().orElse("");
      System.err.println("The demo failed: " + reason);
      System.err.println("The log has details: target/launcher/log");
    }
    System.exit(complete ? 0 : 1);
  }

  private static boolean showAll(DemoBroker broker) throws Exception {
    Path logs = FOLDER.resolve("logs");
    Files.createDirectories(logs);
    System.out.println("Broker: " + broker.description());

    System.out.printf("%n== 1. You know what happened to each message ==%n");
    boolean allLines = Outcomes.show(broker, FOLDER.resolve("orders.txt"));

    System.out.printf("%n== 2. Each payment is booked once ==%n");
    Payments.show(broker);

    System.out.printf("%n== 3. A slow instance leaves its messages to the other one ==%n");
    boolean allMessages = Prefetch.show(broker, logs);

    System.out.printf("%n== 4. The latency report says what went wrong ==%n");
    Report.show(logs, FOLDER.resolve("report.html"));
    return allLines && allMessages;
  }
}
