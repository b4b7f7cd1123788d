package io.floatvalve.benchmarks;

import java.time.Duration;
import java.util.regex.Pattern;

/**
 * How bulk publishing is measured.
 *
 * @param time the shortest time of one run
 * @param filter is found in the titles of the cases to measure
 */
record BulkOptions(int rounds, Duration time, Pattern filter) {
  void measure(
      Report report,
      String title,
      Comparison<BulkSender> comparison,
      Comparison.Run<BulkSender> run)
      throws Exception {
    if (filter.matcher(title).find()) {
      comparison.measureClients(rounds, run);
      comparison.print(title);
      report.addBulk(title, comparison);
    }
  }

  Progress run(BulkSender sender, String destination, int listLength, int bytes) throws Exception {
    return Progress.of(
        () -> new TimedLists(listLength, bytes, time).publishWith(sender, destination));
  }
}
