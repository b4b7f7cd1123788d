package io.floatvalve.demo;

import io.floatvalve.testkit.ChildJvm;
import java.io.File;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** Part 4: runs {@code floatvalve report} on what {@code logLatencies} has written in part 3. */
final class Report {
  private static final int MAX_LINES = 9;

  private Report() {}

  static void show(Path logs, Path page) throws IOException, InterruptedException {
    List<String> arguments = List.of("report", logs.toString(), "--out", page.toString());
    System.out.println("$ ./floatvalve " + String.join(" ", arguments));
    Process command =
        new ChildJvm("io.floatvalve.cli.Main")
            .classPath(
                System.getProperty("java.class.path")
                    + File.pathSeparator
                    + "cli/src/main/resources")
            .options("-XX:TieredStopAtLevel=1")
            .arguments(arguments)
            .start();
    List<String> output = command.inputReader().lines().toList();
    if (command.waitFor() != 0) {
      throw new IOException("The report could not be written");
    }
    output.stream()
        .takeWhile(line -> !line.endsWith(" stage")) // the page has this table too
        .filter(line -> !line.isEmpty())
        .limit(MAX_LINES)
        .forEach(System.out::println);
    System.out.printf("%nOpen the report in a browser: %s%n", page.toAbsolutePath());
  }
}
