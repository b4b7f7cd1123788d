package io.floatvalve.benchmarks;

import java.io.IOException;
import java.time.Duration;
import java.util.regex.Pattern;

/**
 * How bulk publishing is measured.
 *
 * @param time the shortest time of one run
 * @param filter is found in the titles of the cases to measure
 * @param extraCases whether to measure the cases that the report does not have
 * @param byThread whether to print the CPU time by thread name
 */
record BulkOptions(
    int rounds, Duration time, Pattern filter, boolean extraCases, boolean byThread) {
  <C> void measure(Report report, String title, Comparison<C> comparison, Comparison.Run<C> run)
      throws Exception {
    if (filter.matcher(title).find()) {
      comparison.measureClients(rounds, run);
      comparison.print(title);
      if (byThread) {
        comparison.printThreads();
      }
      report.addBulk(title, comparison);
    }
  }

  Progress run(BulkSender sender, String destination, int listLength, int bytes) throws Exception {
    awaitDisk();
    return Progress.of(
        () -> new TimedLists(listLength, bytes, time).publishWith(sender, destination));
  }

  /** Otherwise a run pays for writing what the previous one has left in the page cache. */
  private static void awaitDisk() throws IOException, InterruptedException {
    if (new ProcessBuilder("sync").inheritIO().start().waitFor() != 0) {
      throw new IOException("the command sync failed");
    }
  }
}
