package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.CpuTime;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The results of a row. Each list has one for each round.
 *
 * @param again the second runs of the baseline
 * @param oursCold the first run of Floatvalve's JVM, if the row shows it
 */
record Figures(
    Row row,
    List<Result> ours,
    List<Result> baseline,
    List<Result> again,
    @Nullable Result oursCold,
    @Nullable Result baselineCold) {
  /** A cold JVM has reached its rate when it has this share of the warm one. */
  private static final double REACHED = 0.8;

  /** Returns the figures in the order of the table's columns. */
  String cells() {
    double[] ratios = ratios(ours, Result::rate);
    double[] noise = ratios(again, Result::rate);
    return String.format(
        Locale.ROOT,
        "%,.0f | %,.0f | **%.2f** | %.2f to %.2f | %.2f to %.2f | %.2f | %.1f",
        medianRate(ours),
        medianRate(baseline),
        median(ratios),
        ratios[0],
        ratios[ratios.length - 1],
        noise[0],
        noise[noise.length - 1],
        median(ratios(ours, Result::rateWithTheStart)),
        median(ratios(ours, Result::cpuMicrosPerMessage)));
  }

  /** Returns when the cold JVMs have reached their rates, or null if that was not measured. */
  @Nullable String coldCells() {
    return oursCold == null || baselineCold == null
        ? null
        : timeToRate(oursCold, ours) + " | " + timeToRate(baselineCold, baseline);
  }

  private static String timeToRate(Result cold, List<Result> warm) {
    double seconds = cold.secondsUntil(REACHED * medianRate(warm));
    return Double.isFinite(seconds)
        ? String.format(Locale.ROOT, "%.1f s", seconds)
        : String.format(Locale.ROOT, "> %.1f s", Math.max(0, cold.wholeSeconds() - 1));
  }

  /** Prints the CPU time for each message by thread name, as the mean of all rounds. */
  void printThreads() {
    printThreads("Floatvalve", ours);
    printThreads(row.way().baseline().title(), baseline);
  }

  private static void printThreads(String name, List<Result> runs) {
    Map<String, Long> nanos = new HashMap<>();
    runs.forEach(
        run ->
            run.cpuNanosByThread().forEach((thread, used) -> nanos.merge(thread, used, Long::sum)));
    double all = runs.stream().mapToDouble(Result::cpuMicrosPerMessage).average().orElseThrow();
    String title =
        String.format(Locale.ROOT, "%n%s: %.3f microseconds of CPU for each message", name, all);
    CpuTime.print(title, nanos, 1e3 * runs.stream().mapToLong(Result::messages).sum());
  }

  /** Divides each run by the baseline's run of the same round, and sorts the results. */
  private double[] ratios(List<Result> runs, ToDoubleFunction<Result> figure) {
    return IntStream.range(0, runs.size())
        .mapToDouble(i -> figure.applyAsDouble(runs.get(i)) / figure.applyAsDouble(baseline.get(i)))
        .sorted()
        .toArray();
  }

  private static double medianRate(List<Result> runs) {
    return median(runs.stream().mapToDouble(Result::rate).sorted().toArray());
  }

  private static double median(double[] sorted) {
    return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
  }
}
