package io.floatvalve.faults.run;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.regex.Pattern;
import org.slf4j.LoggerFactory;

/** Collects the warnings and errors of this JVM. It must be opened before the first logger. */
public final class LoggedWarnings implements AutoCloseable {
  private static final Pattern WARNING =
      Pattern.compile("\\b(WARN|WARNING|ERROR|SEVERE)\\b|^Exception in thread");

  private final PrintStream original = System.err;
  private final ByteArrayOutputStream log = new ByteArrayOutputStream();

  public LoggedWarnings() {
    System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", "warn");
    System.setErr(new PrintStream(log, true, UTF_8));
    LoggerFactory.getLogger("org.apache.pulsar.Probe").warn("a client's warning");
    System.getLogger("io.floatvalve.Probe").log(System.Logger.Level.WARNING, "our warning");
    if (lines().size() < 2) {
      close();
      throw new IllegalStateException("warnings do not reach the standard error stream");
    }
    log.reset();
  }

  public List<String> lines() {
    return log.toString(UTF_8).lines().filter(WARNING.asPredicate()).toList();
  }

  /** Prints the whole log. */
  @Override
  public void close() {
    System.setErr(original);
    original.print(log.toString(UTF_8));
  }
}
