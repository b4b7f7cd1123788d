package io.floatvalve.benchmarks.compare;

import static io.floatvalve.benchmarks.compare.Contender.PLAIN_CLIENT;
import static io.floatvalve.benchmarks.compare.Contender.RELEASE;
import static io.floatvalve.benchmarks.compare.Contender.THIS_CODE;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides from the runs of a row which figures differ beyond the noise.
 *
 * <p>A figure differs if the medians are further apart than its margin, and every run of one side
 * is higher than every run of the other. So the runs of the release among themselves show the
 * noise: times of 3.0 to 3.3 s differ from 4.0 to 4.4 s, but not from 3.2 to 4.4 s. While a figure
 * differs, the row gets more runs, up to five for each side. With equal code, chance puts these in
 * such an order once in 126 times, and rarely exceeds the margin too.
 */
final class RowResults {
  enum Verdict {
    SAME,
    BETTER,
    WORSE
  }

  /** The values of one figure in the runs of one contender. */
  record Range(long lowest, long median, long highest) {}

  private static final int RUNS = 5;

  final Row row;
  private final List<Run> runs = new ArrayList<>();

  RowResults(Row row) {
    this.row = row;
  }

  void add(Run run) {
    runs.add(run);
  }

  List<Run> runs() {
    return List.copyOf(runs);
  }

  /** Returns the runs that are needed next. The two sides take turns at being first. */
  List<Contender> nextRuns() {
    long done = runs.stream().filter(run -> run.contender() == RELEASE).count();
    List<Contender> next = new ArrayList<>();
    if (done == 0 && row.hasPlainEquivalent()) {
      next.add(PLAIN_CLIENT); // As the first one, it also warms up the broker.
    }
    for (long pair = done; pair < wantedPairs(done); pair++) {
      next.addAll(pair % 2 == 0 ? List.of(RELEASE, THIS_CODE) : List.of(THIS_CODE, RELEASE));
    }
    return next;
  }

  private long wantedPairs(long done) {
    if (done == 0) {
      return row.needsTheProcessor ? 2 : 1;
    }
    int step = row.needsTheProcessor ? 1 : 2;
    return has(Verdict.BETTER) || has(Verdict.WORSE) ? Math.min(RUNS, done + step) : done;
  }

  boolean has(Verdict verdict) {
    return Stream.of(Figure.values()).anyMatch(figure -> verdict(figure) == verdict);
  }

  /** A side that gives up on its messages is done sooner, which is no advantage. */
  Verdict verdict(Figure figure) {
    Verdict verdict = difference(figure);
    boolean paysForMoreWork =
        figure.growsWithTheWork()
            && Stream.of(Figure.NOT_CONFIRMED, Figure.NOT_HANDLED)
                .map(this::difference)
                .anyMatch(failures -> failures != Verdict.SAME && failures != verdict);
    return paysForMoreWork ? Verdict.SAME : verdict;
  }

  private Verdict difference(Figure figure) {
    Range release = range(RELEASE, figure);
    Range current = range(THIS_CODE, figure);
    if (release == null || current == null) {
      return Verdict.SAME;
    }
    if (isAbove(figure, current, release)) {
      return Verdict.WORSE;
    }
    return isAbove(figure, release, current) ? Verdict.BETTER : Verdict.SAME;
  }

  private static boolean isAbove(Figure figure, Range one, Range other) {
    if (figure.breaksAPromise() && other.highest == 0) {
      return one.highest > 0;
    }
    return one.lowest > other.highest && figure.exceeds(one.median, other.median);
  }

  /** Returns null if no run of the contender has this figure. */
  @Nullable Range range(Contender contender, Figure figure) {
    long[] values =
        runs.stream()
            .filter(run -> run.contender() == contender)
            .flatMap(run -> Stream.ofNullable(run.figures().get(figure)))
            .mapToLong(Long::longValue)
            .sorted()
            .toArray();
    int last = values.length - 1;
    return last < 0
        ? null
        : new Range(values[0], (values[last / 2] + values[(last + 1) / 2]) / 2, values[last]);
  }
}
