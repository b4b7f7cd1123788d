package io.floatvalve.benchmarks;

import io.floatvalve.Messaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/**
 * The part of a page, between two markers, that a command writes its results into. It begins with
 * the version and the processor, because the sections are measured at different times.
 */
public record ResultsSection(String command) {
  private static final String END = "<!-- end of the results -->\n";
  private static final String NOT_RECORDED = "not recorded";

  public void replace(Path page, String tables) throws IOException {
    String marker = "<!-- written by testing/benchmarks/run " + command + " -->\n";
    String text = Files.readString(page);
    int begin = text.indexOf(marker);
    int end = text.indexOf(END, begin);
    if (begin < 0 || end < 0) {
      throw new IOException(page + " has no place for the results. Add the lines\n" + marker + END);
    }
    String section = marker + "\n" + setUp() + "\n\n" + tables + "\n";
    Files.writeString(page, text.substring(0, begin) + section + text.substring(end));
  }

  private static String setUp() throws IOException {
    String version = Messaging.class.getPackage().getImplementationVersion();
    return "Version: %s. Processor: %s, %d cores."
        .formatted(
            Objects.requireNonNullElse(version, NOT_RECORDED),
            processor(),
            Runtime.getRuntime().availableProcessors());
  }

  private static String processor() throws IOException {
    Path info = Path.of("/proc/cpuinfo");
    List<String> lines = Files.isReadable(info) ? Files.readAllLines(info) : List.of();
    return lines.stream()
        .filter(line -> line.startsWith("model name"))
        .map(line -> line.substring(line.indexOf(':') + 1).strip())
        .findFirst()
        .orElse(NOT_RECORDED);
  }
}
