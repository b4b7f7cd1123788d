package io.floatvalve.benchmarks.flow;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/**
 * Prints each row when it is complete, and a summary at the end.
 *
 * <p>"ideal" is the time that the handlers, the order and the rate limit need if the broker needs
 * none. It replaces the best fixed time in the ratio if no fixed prefetch has finished. "held" is
 * the most messages in one default consumer, and "twice" how often it handled a message again. The
 * time of a run that was cut off is estimated from its progress, which flatters a consumer that has
 * stopped altogether.
 */
final class FlowTable {
  private static final double GOAL = 0.9;
  private static final int WORST = 10;

  private final List<String> variants;
  private final List<Row> rows = new ArrayList<>();

  FlowTable(List<Integer> prefetches) {
    variants = prefetches.stream().map(each -> each == 0 ? "default" : each.toString()).toList();
  }

  void printHeader() {
    System.out.println(
        "Seconds for each prefetch. ~ is estimated from the progress of a run that was cut off.");
    printLine("case", "ideal", variants, "ratio   held  twice  findings");
  }

  synchronized void add(Row row) {
    rows.add(row);
    print(row);
  }

  /** Returns whether all runs handled each message, and in order. */
  synchronized boolean printSummary() {
    rows.sort(Comparator.comparingDouble(Row::ratio));
    int count = rows.size();
    if (count > WORST) {
      System.out.printf("%nThe %d worst cases%n", WORST);
      rows.subList(0, WORST).forEach(this::print);
    }
    long incorrect = rows.stream().filter(each -> !each.isCorrect()).count();
    System.out.printf(
        Locale.ROOT,
        "%n%d cases: median ratio %.2f, %d below %.1f, %d with violations%n",
        count,
        (rows.get((count - 1) / 2).ratio() + rows.get(count / 2).ratio()) / 2,
        rows.stream().filter(each -> each.ratio() < GOAL).count(),
        GOAL,
        incorrect);
    return incorrect == 0;
  }

  private void print(Row row) {
    Result candidate = row.candidate();
    printLine(
        row.name(),
        String.format(Locale.ROOT, "%.2f", row.idealSeconds()),
        row.results().stream().map(Result::time).toList(),
        String.format(
            Locale.ROOT,
            "%5.2f %6d %6d  %s",
            row.ratio(),
            candidate.held(),
            candidate.repeated(),
            String.join(" ", candidate.findings())));
    for (int i = 0; i < variants.size(); i++) {
      for (String violation : row.results().get(i).violations()) {
        System.out.println("  VIOLATION with prefetch " + variants.get(i) + ": " + violation);
      }
    }
  }

  private static void printLine(String name, String ideal, List<String> times, String rest) {
    StringBuilder line = new StringBuilder("%-58s %5s".formatted(name, ideal));
    times.forEach(each -> line.append(" %7s".formatted(each)));
    System.out.println(line + "  " + rest.stripTrailing());
  }
}
