package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** Writes what a reader should know beside the incidents, and what the logs cannot show. */
final class Notes {
  private static final double MIN_GAP_SECONDS = 30;
  private static final int MAX_NAMES = 3;

  private Notes() {}

  static String list(List<String> names) {
    return list(names, MAX_NAMES);
  }

  static String list(List<String> names, int limit) {
    return String.join(", ", names.subList(0, Math.min(limit, names.size())))
        + (names.size() > limit ? " and " + (names.size() - limit) + " more" : "");
  }

  /** Returns whether most messages of a consumer have no time for their way from the publisher. */
  static boolean lacksTransit(Recording run, SeriesName consumer) {
    SeriesName transit = consumer.with(Stage.TRANSIT);
    SeriesName prefetch = consumer.with(Stage.PREFETCH);
    if (consumer.isOfPublisher() || !run.has(prefetch)) {
      return false;
    }
    return run.has(transit)
        ? 2 * run.get(transit).count() < run.get(prefetch).count()
        : run.logs().stream().noneMatch(log -> log.has(transit));
  }

  static Stream<String> unmeasured(Recording run) {
    List<String> names =
        Incidents.worksIn(run).stream()
            .filter(each -> lacksTransit(run, each))
            .map(SeriesName::source)
            .toList();
    return names.isEmpty()
        ? Stream.empty()
        : Stream.of(
            "The wait at the broker is not measured for "
                + list(names)
                + ", so messages may have waited much longer. Floatvalve did not publish them, or the publisher's clock is ahead.");
  }

  static Stream<String> failures(Recording run) {
    return run.names().stream()
        .filter(name -> name.equals(name.failures()))
        .sorted(Comparator.comparingLong(name -> -run.get(name).count()))
        .limit(MAX_NAMES)
        .map(
            name ->
                "In all, "
                    + Html.count(run.get(name).count())
                    + (name.isOfPublisher()
                        ? " of the messages of " + name.source() + " ended without a confirm."
                        : " of the calls of " + name.source() + " failed."));
  }

  /** Describes a consumer that may still be stuck, because its logs end before the others. */
  static Optional<String> silenceAtTheEnd(Recording run) {
    return run.names().stream()
        .filter(name -> name.is(Stage.HANDLER))
        .flatMap(
            name ->
                unusualGap(run, name).filter(gap -> gap.end() >= run.span().end()).stream()
                    .map(
                        gap ->
                            name.source()
                                + " handled nothing in the last "
                                + Durations.ofSeconds(gap.seconds())))
        .findFirst();
  }

  static Stream<String> usualWaits(List<Stall> waits) {
    return waits.stream().max(Comparator.comparingDouble(Stall::maxMillis)).stream()
        .map(
            worst ->
                "Waits that recur or are caused by long jobs do not count as incidents. The logs have %s, and the longest was %s (%s, %s)."
                    .formatted(
                        Html.count(waits.size()),
                        Durations.ofMillis(worst.maxMillis()),
                        worst.stage().source(),
                        worst.span().describeStart()));
  }

  static Stream<String> oddInstances(List<Instances.Row> odd) {
    return odd.stream()
        .limit(MAX_NAMES)
        .map(
            row ->
                String.format(
                    Locale.ROOT,
                    "The instance %s stands out: its %s for %s took %s on average and up to %s, and %.1f %% failed.",
                    row.instance(),
                    row.work().isOfPublisher() ? "confirms" : "calls",
                    row.work().source(),
                    Durations.ofMillis(row.meanMillis()),
                    Durations.ofMillis(row.maxMillis()),
                    100 * row.failedShare()));
  }

  /** Messages that are still stuck have no latency yet. They only leave an unusual gap. */
  static Stream<String> gaps(Recording run, List<Incident> incidents) {
    return run.names().stream()
        .filter(name -> name.isWork() || name.stage().isEmpty())
        .flatMap(
            name ->
                unusualGap(run, name).stream()
                    .filter(gap -> incidents.stream().noneMatch(each -> each.covers(gap)))
                    .map(
                        gap ->
                            "There are no latencies of %s from %s: it had no messages, or they were stuck."
                                .formatted(name.source(), gap.describe())))
        .distinct()
        .limit(MAX_NAMES);
  }

  private static Optional<Span> unusualGap(Recording run, SeriesName name) {
    List<Span> gaps =
        run.timeline(name).gaps(run.span().end()).stream()
            .sorted(Comparator.comparingDouble(Span::seconds).reversed())
            .toList();
    double least = Math.max(MIN_GAP_SECONDS, gaps.size() > 1 ? 3 * gaps.get(1).seconds() : 0);
    return gaps.stream().findFirst().filter(gap -> gap.seconds() >= least);
  }

  static Stream<String> accuracy(Recording run, List<Incident> incidents) {
    double step =
        run.names().stream().mapToDouble(name -> run.timeline(name).stepSeconds()).max().orElse(0);
    return step < 30 || incidents.isEmpty()
        ? Stream.empty()
        : Stream.of(
            "In a report of this length, times can be off by "
                + Durations.ofSeconds(step)
                + ". To look closer, use --from and --to.");
  }
}
