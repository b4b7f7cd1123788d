package io.floatvalve.benchmarks.idle;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;

/** Reads what a measured process prints. */
final class ServiceOutput {
  private ServiceOutput() {}

  /** Returns the words of the next line with this beginning, and prints the lines before it. */
  static String[] awaitLine(String name, Process process, String beginning) throws IOException {
    for (String line; (line = process.inputReader(UTF_8).readLine()) != null; ) {
      if (line.startsWith(beginning)) {
        return line.split(" ", -1);
      }
      System.out.println(name + ": " + line);
    }
    throw new IOException("The process of " + name + " has ended without a result");
  }
}
