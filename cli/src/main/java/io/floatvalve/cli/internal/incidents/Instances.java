package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.LogHistory;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timelines;
import io.floatvalve.cli.internal.series.Totals;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Tells which logs belong to one instance of a service, and compares the instances. A log names its
 * process. An older one is named after its folder, or after its file if several processes have
 * written to that folder at once.
 */
public final class Instances {
  private static final int MIN_COMPARED = 50;
  private static final double MIN_ODD_MILLIS = 20;
  private static final double MIN_ODD_FAILURES = 0.02;

  /** The calls of one instance's consumer, or the confirms of its publisher. */
  public record Row(
      SeriesName work,
      String instance,
      Span span,
      double attempts,
      double failed,
      double meanMillis,
      double maxMillis) {
    public double failedShare() {
      return attempts > 0 ? Math.min(1, failed / attempts) : 0;
    }
  }

  private final Map<String, List<LogHistory>> logsByName = new TreeMap<>();
  private final Map<LogHistory, String> names = new HashMap<>();
  private final Map<SeriesName, List<LogHistory>> logsByWork = new HashMap<>();

  Instances(List<LogHistory> logs) {
    logs.stream()
        .collect(Collectors.groupingBy(log -> Objects.toString(log.file().getParent(), ".")))
        .forEach(this::addFolder);
  }

  private void addFolder(String folder, List<LogHistory> logs) {
    boolean shared = anyOverlap(logs);
    for (LogHistory log : logs) {
      String place = shared ? log.file().toString() : folder;
      String name = log.process().isEmpty() ? place : log.process();
      names.put(log, name);
      logsByName.computeIfAbsent(name, any -> new ArrayList<>()).add(log);
    }
  }

  private static boolean anyOverlap(List<LogHistory> logs) {
    List<Span> spans =
        logs.stream()
            .map(LogHistory::span)
            .sorted(Comparator.comparingDouble(Span::start))
            .toList();
    return IntStream.range(1, spans.size())
        .anyMatch(i -> spans.get(i - 1).sharedSeconds(spans.get(i)) > 1);
  }

  String nameOf(LogHistory log) {
    return Objects.requireNonNull(names.get(log));
  }

  /** Returns the instances with this publisher or consumer whose logs go on at this moment. */
  List<String> runningAt(SeriesName work, double moment) {
    return logsWith(work).stream()
        .filter(log -> log.lifetime().start() <= moment && moment <= log.lifetime().end())
        .map(this::nameOf)
        .distinct()
        .toList();
  }

  /**
   * Returns the time for which {@link #runningAt} can tell. An idle instance writes nothing, so
   * that ends with the last latency, less an interval that other instances may still have to write.
   */
  Span loggedTime(SeriesName work) {
    return logsWith(work).stream()
        .map(log -> new Span(log.span().start(), log.span().end() - log.intervalSeconds()))
        .reduce(Span.NEVER, Span::including);
  }

  private List<LogHistory> logsWith(SeriesName work) {
    return logsByWork.computeIfAbsent(
        work, any -> names.keySet().stream().filter(log -> log.has(work)).toList());
  }

  /** Returns a row for each instance that had calls or outcomes in this time. */
  List<Row> during(SeriesName work, Span time) {
    List<Row> rows = new ArrayList<>();
    logsByName.forEach(
        (name, logs) -> {
          Totals totals = Totals.NONE;
          Span span = Span.NEVER;
          double attempts = 0;
          double failed = 0;
          for (LogHistory log : logs) {
            Timelines own = log::timeline;
            totals = totals.plus(log.timeline(work).totals(time));
            span = span.including(log.span());
            attempts += own.attempts(work, time);
            failed += log.timeline(work.failures()).count(time);
          }
          attempts = Math.max(attempts, totals.count());
          if (attempts > 0) {
            rows.add(
                new Row(
                    work,
                    name,
                    span,
                    attempts,
                    failed,
                    totals.count() > 0 ? totals.mean() : 0,
                    totals.max()));
          }
        });
    return rows;
  }

  /** Returns the affected instances, or none unless another one was clearly healthy. */
  List<String> affected(
      SeriesName work, Span time, Predicate<Row> isAffected, Predicate<Row> isHealthy) {
    List<Row> rows = during(work, time);
    return rows.stream().anyMatch(row -> row.attempts >= 20 && isHealthy.test(row))
        ? rows.stream()
            .filter(row -> row.attempts >= 3 && isAffected.test(row))
            .map(Row::instance)
            .toList()
        : List.of();
  }

  /** Returns the rows with twice the mean, or five times the failures, of the median instance. */
  static List<Row> odd(List<Row> rows) {
    List<Row> compared = rows.stream().filter(row -> row.attempts >= MIN_COMPARED).toList();
    double mean =
        median(compared.stream().filter(row -> row.failedShare() < 0.5).toList(), Row::meanMillis);
    double failed = median(compared, Row::failedShare);
    return compared.stream()
        .filter(
            row ->
                row.meanMillis - row.maxMillis / row.attempts >= Math.max(MIN_ODD_MILLIS, 2 * mean)
                    || (row.failed >= 20
                        && row.failedShare() >= Math.max(MIN_ODD_FAILURES, 5 * failed)))
        .toList();
  }

  private static double median(List<Row> rows, ToDoubleFunction<Row> value) {
    return rows.stream()
        .mapToDouble(value)
        .sorted()
        .skip((rows.size() - 1) / 2)
        .findFirst()
        .orElse(Double.NaN);
  }
}
