package io.floatvalve.simulation.against;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The runs of one service on two versions. A figure differs if it is clearly higher on the same
 * side with each schedule. The most important figure that differs decides the verdict, so a service
 * that is slower because it now keeps its rate limit is better.
 */
final class Comparison {
  static final int SCHEDULES = 3;

  enum Verdict {
    SAME,
    BETTER,
    WORSE,
    /** The earlier version does not accept the service. */
    LEFT_OUT
  }

  record Pair(Run before, Run now) {
    Verdict of(Figure figure) {
      if (figure.isClearlyHigher(now.get(figure), before.get(figure))) {
        return Verdict.WORSE;
      }
      return figure.isClearlyHigher(before.get(figure), now.get(figure))
          ? Verdict.BETTER
          : Verdict.SAME;
    }
  }

  private final List<Pair> pairs = new ArrayList<>();

  void add(Pair pair) {
    pairs.add(pair);
  }

  /** Most services are the same with the first schedule, and need no further one. */
  boolean needsAnotherSchedule() {
    return pairs.isEmpty()
        || (pairs.size() < SCHEDULES && !isLeftOut() && differing().findAny().isPresent());
  }

  Verdict verdict() {
    return isLeftOut()
        ? Verdict.LEFT_OUT
        : differing().findFirst().map(pairs.get(0)::of).orElse(Verdict.SAME);
  }

  private boolean isLeftOut() {
    return pairs.get(0).before.get(Figure.REJECTED) > 0;
  }

  /** Such a service is no worse than before, but must not go unnoticed. */
  boolean failsOnBoth() {
    return pairs.get(0).before.get(Figure.FAILED_RUN) > 0
        && pairs.get(0).now.get(Figure.FAILED_RUN) > 0;
  }

  private Stream<Figure> differing() {
    return Stream.of(Figure.values())
        .filter(figure -> pairs.get(0).of(figure) != Verdict.SAME)
        .filter(figure -> pairs.stream().map(each -> each.of(figure)).distinct().count() == 1);
  }

  /** Names all figures that differ, with their values in the first schedule. */
  String differences() {
    return differing().map(this::describe).collect(Collectors.joining("; "));
  }

  private String describe(Figure figure) {
    Pair first = pairs.get(0);
    Run higher = first.of(figure) == Verdict.WORSE ? first.now : first.before;
    boolean explained =
        figure == Figure.REJECTED || figure == Figure.FAILED_RUN || figure == Figure.FINDINGS;
    return "%s %s -> %s%s"
        .formatted(
            figure.label,
            number(first.before, figure),
            number(first.now, figure),
            explained ? " (" + higher.remark() + ")" : "");
  }

  /** Returns a table of all figures in all schedules, and the remarks of the runs. */
  String details(String nameBefore) {
    StringBuilder text = new StringBuilder(row("", nameBefore, "this code"));
    for (Figure figure : Figure.values()) {
      if (pairs.get(0).now.figures().containsKey(figure)) {
        text.append(
            row(
                figure.label,
                numbers(pairs.stream().map(Pair::before), figure),
                numbers(pairs.stream().map(Pair::now), figure)));
      }
    }
    for (Pair each : pairs) {
      if (!(each.before.remark() + each.now.remark()).isEmpty()) {
        text.append(row("remarks", each.before.remark(), each.now.remark()));
      }
    }
    return text.toString();
  }

  private static String row(String label, String before, String now) {
    return "  %-16s %-32s %s%n".formatted(label, before, now);
  }

  private static String numbers(Stream<Run> runs, Figure figure) {
    return runs.map(each -> number(each, figure)).collect(Collectors.joining(", "));
  }

  private static String number(Run run, Figure figure) {
    double value = run.get(figure);
    return BigDecimal.valueOf(value)
        .setScale(value < 1 ? 3 : 1, RoundingMode.HALF_UP)
        .stripTrailingZeros()
        .toPlainString();
  }
}
