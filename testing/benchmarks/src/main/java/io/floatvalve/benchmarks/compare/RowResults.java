package io.floatvalve.benchmarks.compare;

import static io.floatvalve.benchmarks.compare.Contender.PLAIN_CLIENT;
import static io.floatvalve.benchmarks.compare.Contender.RELEASE;
import static io.floatvalve.benchmarks.compare.Contender.THIS_CODE;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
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
 *
 * <p>This code is also held against the plain client, in the same way: it may not lose more
 * messages, crash more often, stand still for longer in a handover, or take more than twice as
 * long. Those wide margins need only three runs.
 */
final class RowResults {
  enum Verdict {
    SAME,
    BETTER,
    WORSE
  }

  /** The values of one figure in the runs of one contender. */
  record Range(long lowest, long median, long highest) {}

  static final int RUNS = 5;
  private static final int PLAIN_RUNS = 3;
  private static final int PLAIN_FACTOR = 2;

  final Row row;
  private final int mostRuns;
  private final List<Run> runs = new ArrayList<>();

  RowResults(Row row, int mostRuns) {
    this.row = row;
    this.mostRuns = mostRuns;
  }

  void add(Run run) {
    runs.add(run);
  }

  List<Run> runs() {
    return List.copyOf(runs);
  }

  /** Returns the runs that are needed next. The two sides take turns at being first. */
  List<Contender> nextRuns() {
    long done = count(RELEASE);
    List<Contender> next = new ArrayList<>();
    int plainRuns = isBehindPlain() ? Math.min(mostRuns, PLAIN_RUNS) : 1;
    for (long run = count(PLAIN_CLIENT); run < plainRuns; run++) {
      next.add(PLAIN_CLIENT); // As the first one, it also warms up the broker.
    }
    for (long pair = done; pair < Math.max(plainRuns, wantedPairs(done)); pair++) {
      next.addAll(pair % 2 == 0 ? List.of(RELEASE, THIS_CODE) : List.of(THIS_CODE, RELEASE));
    }
    return next;
  }

  private long count(Contender contender) {
    return runs.stream().filter(run -> run.contender() == contender).count();
  }

  private long wantedPairs(long done) {
    if (done == 0) {
      return row.needsTheProcessor ? Math.min(mostRuns, 2) : 1;
    }
    int step = row.needsTheProcessor ? 1 : 2;
    return has(Verdict.BETTER) || has(Verdict.WORSE) ? Math.min(mostRuns, done + step) : done;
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

  boolean isBehindPlain() {
    return Stream.of(Figure.values()).anyMatch(this::isBehindPlain);
  }

  boolean isBehindPlain(Figure figure) {
    if (figure == Figure.TIME) {
      return isSlowerThanPlain(KnownPrice.of(row).map(KnownPrice::factor).orElse(PLAIN_FACTOR));
    }
    // Under steady traffic, a late handover does not show in the time of the last message.
    boolean counts =
        figure == Figure.LOST
            || figure == Figure.CRASHES
            || (figure == Figure.STANDSTILL && row.has(Row.Trouble.HANDOVER));
    return counts && isAbove(figure, THIS_CODE, PLAIN_CLIENT);
  }

  /** Returns the price without which this row would fail. */
  Optional<KnownPrice> pricePaid() {
    return KnownPrice.of(row)
        .filter(price -> isSlowerThanPlain(PLAIN_FACTOR) && !isSlowerThanPlain(price.factor()));
  }

  private boolean isSlowerThanPlain(int factor) {
    Range plain = range(PLAIN_CLIENT, Figure.TIME);
    Range current = range(THIS_CODE, Figure.TIME);
    return plain != null
        && current != null
        && current.lowest > plain.highest
        && current.median > factor * plain.median
        && Stream.of(Figure.NOT_CONFIRMED, Figure.NOT_HANDLED)
            .noneMatch(failures -> isAbove(failures, PLAIN_CLIENT, THIS_CODE));
  }

  private Verdict difference(Figure figure) {
    if (isAbove(figure, THIS_CODE, RELEASE)) {
      return Verdict.WORSE;
    }
    return isAbove(figure, RELEASE, THIS_CODE) ? Verdict.BETTER : Verdict.SAME;
  }

  private boolean isAbove(Figure figure, Contender contender, Contender reference) {
    Range one = range(contender, figure);
    Range other = range(reference, figure);
    if (one == null || other == null) {
      return false;
    }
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
