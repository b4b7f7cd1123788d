package io.floatvalve.benchmarks.idle;

import io.floatvalve.benchmarks.compare.Release;
import io.floatvalve.testkit.ChildJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * Runs a {@link QuietService} with the plain client, the last release and this code, side by side.
 */
record QuietComparison(Release release, int waitSeconds, int seconds, boolean byThread) {
  static final String HEADER =
      """
      | | plain client | plain client again | Floatvalve | Floatvalve, watched |
      | --- | --- | --- | --- | --- |
      """;

  /** The cells of one row, in the table of CPU times and in that of allocations. */
  record Cells(List<String> cpu, List<String> allocated) {}

  private enum Side {
    PLAIN,
    PLAIN_AGAIN,
    RELEASE,
    CURRENT,
    RELEASE_WATCHED,
    CURRENT_WATCHED
  }

  /** Creates the queues or topics of one side, and returns their names. */
  interface Destinations {
    List<String> create(String side) throws Exception;
  }

  /** Prints the figures of the last release, and returns those of the other sides. */
  Cells run(String url, int perSecond, Destinations destinations) throws Exception {
    Map<Side, Process> processes = new EnumMap<>(Side.class);
    try {
      for (Side side : Side.values()) {
        processes.put(side, start(side, url, perSecond, destinations.create(side.name())));
      }
      for (var each : processes.entrySet()) {
        var unused =
            ServiceOutput.awaitLine(each.getKey().name(), each.getValue(), QuietService.WARM);
      }
      for (Process each : processes.values()) {
        each.getOutputStream().write('\n');
        each.getOutputStream().flush();
      }
      return cells(processes);
    } finally {
      for (Process each : processes.values()) {
        each.destroyForcibly().waitFor();
      }
    }
  }

  private Process start(Side side, String url, int perSecond, List<String> names)
      throws IOException {
    boolean plain = side == Side.PLAIN || side == Side.PLAIN_AGAIN;
    boolean released = side == Side.RELEASE || side == Side.RELEASE_WATCHED;
    boolean watched = side == Side.RELEASE_WATCHED || side == Side.CURRENT_WATCHED;
    String folder =
        watched
            ? Files.createTempDirectory(Path.of("testing/benchmarks/target"), "quiet-").toString()
            : "";
    return ChildJvm.of(QuietService.class, plain ? Clients.PLAIN : Clients.FLOATVALVE, url)
        .arguments(List.of("" + waitSeconds, "" + seconds, "" + byThread, "" + perSecond, folder))
        .arguments(names)
        .classPath(released ? release.classPath() : System.getProperty("java.class.path"))
        .options("-Xmx1g", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error")
        .start();
  }

  private static Cells cells(Map<Side, Process> processes) throws IOException {
    Cells cells = new Cells(new ArrayList<>(), new ArrayList<>());
    for (var each : processes.entrySet()) {
      Side side = each.getKey();
      String[] words = ServiceOutput.awaitLine(side.name(), each.getValue(), IdleService.RESULT);
      String cpu = String.format(Locale.ROOT, "%.2f", Double.parseDouble(words[1]));
      String allocated = String.format(Locale.ROOT, "%.2f", Double.parseDouble(words[2]));
      if (side == Side.RELEASE || side == Side.RELEASE_WATCHED) {
        System.out.printf("%s: %s %% of a core, %s MB/s%n", side, cpu, allocated);
      } else {
        cells.cpu().add(cpu);
        cells.allocated().add(allocated);
      }
    }
    return cells;
  }
}
