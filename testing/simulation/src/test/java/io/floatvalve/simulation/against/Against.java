package io.floatvalve.simulation.against;

import io.floatvalve.simulation.against.Comparison.Verdict;
import java.io.File;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Runs the same drawn services on an earlier commit and on this code, and counts those that have
 * become better or worse. The script {@code search} starts it.
 */
public final class Against {
  private Against() {}

  /** The arguments are the name of the commit, the folder of its jars, and two seeds. */
  public static void main(String[] arguments) {
    String name = arguments[0];
    String jars = arguments[1] + File.separator + "*" + File.pathSeparator;
    long first = Long.parseLong(arguments[2]);
    long last = Long.parseLong(arguments[3]);
    List<Verdict> verdicts = new ArrayList<>();
    try (Version before = new Version(name, jars, 0);
        Version now = new Version("this code", "", 1)) {
      for (long seed = first; seed <= last; seed++) {
        Comparison comparison = compare(seed, before, now, first == last);
        verdicts.add(comparison.verdict());
        print(seed, comparison, first == last);
        System.out.print(first == last ? comparison.details(name) : "");
      }
    } catch (IOException e) {
      System.err.println(e.getMessage());
      System.exit(2);
    }
    System.out.println(summary(verdicts, name));
    System.exit(verdicts.contains(Verdict.WORSE) ? 1 : 0);
  }

  private static Comparison compare(long seed, Version before, Version now, boolean inDetail)
      throws IOException {
    Comparison comparison = new Comparison();
    for (int schedule = 1;
        inDetail ? schedule <= Comparison.SCHEDULES : comparison.needsAnotherSchedule();
        schedule++) {
      before.start(seed, schedule);
      now.start(seed, schedule);
      comparison.add(new Comparison.Pair(before.result(), now.result()));
    }
    return comparison;
  }

  private static void print(long seed, Comparison comparison, boolean always) {
    Verdict verdict = comparison.verdict();
    boolean differs = verdict == Verdict.BETTER || verdict == Verdict.WORSE;
    if (differs || always || comparison.failsOnBoth()) {
      System.out.printf(
          "%s %d %s%s%n",
          comparison.failsOnBoth() ? "fails on both" : DrawnService.words(verdict),
          seed,
          DrawnService.of(seed),
          differs ? ": " + comparison.differences() : "");
    }
  }

  static String summary(List<Verdict> verdicts, String name) {
    int leftOut = Collections.frequency(verdicts, Verdict.LEFT_OUT);
    return "Of %d services, %d are worse than in %s, and %d are better.%s"
        .formatted(
            verdicts.size() - leftOut,
            Collections.frequency(verdicts, Verdict.WORSE),
            name,
            Collections.frequency(verdicts, Verdict.BETTER),
            leftOut == 0 ? "" : " " + leftOut + " others are left out, because it rejects them.");
  }
}
