package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.FindingPeriods;
import io.floatvalve.cli.internal.series.FindingPeriods.Period;
import io.floatvalve.cli.internal.series.LogHistory;
import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Tells when each finding of a run was present, and in which instances. */
final class Findings {
  private static final double PERMANENT_SHARE = 0.9;

  /** The first and the last interval of a log can be partly idle. */
  private static final double EDGE_SECONDS = 15;

  /** This is also a step in the logs of a day. Longer steps cannot show such a break. */
  private static final double MAX_BUSY_BREAK_SECONDS = 16;

  private static final double STILL_BUSY_SHARE = 0.85;

  /** A time in which at least one instance had a finding. */
  record Occurrence(LoggedFinding finding, Span span, List<Period> parts) {
    boolean belongsTo(Incident incident) {
      return span.overlaps(incident.span())
          && (incident.concerns(finding) || finding.owner().equals(LoggedFinding.MESSAGING));
    }
  }

  private final Recording run;
  private final Instances instances;
  private final List<Occurrence> temporary = new ArrayList<>();
  private final List<Occurrence> permanent = new ArrayList<>();

  Findings(Recording run, Instances instances) {
    this.run = run;
    this.instances = instances;
    run.findings().all().stream()
        .collect(Collectors.groupingBy(Period::finding))
        .forEach(this::add);
    temporary.sort(Comparator.comparingDouble(each -> each.span.start()));
  }

  /** A permanent finding of one instance, such as a standby, must not hide that of another. */
  private void add(LoggedFinding finding, List<Period> periods) {
    Span logged = loggedTime(finding, periods);
    List<Period> rest = new ArrayList<>();
    for (List<Period> own :
        periods.stream()
            .collect(Collectors.groupingBy(each -> instances.nameOf(each.log())))
            .values()) {
      List<Occurrence> times = join(own, FindingPeriods.MAX_BREAK_SECONDS);
      if (fill(times, logged)) {
        permanent.addAll(times);
      } else {
        rest.addAll(own);
      }
    }
    List<Occurrence> times = joinBusyTimes(join(rest, FindingPeriods.MAX_BREAK_SECONDS));
    (fill(times, logged) ? permanent : temporary).addAll(times);
  }

  /** Ignores {@code --from} and {@code --to}, so that a closer look shows the same cause. */
  private Span loggedTime(LoggedFinding finding, List<Period> periods) {
    Span ofOwner =
        run.logs().stream()
            .filter(log -> log.has(finding.owner()))
            .map(LogHistory::span)
            .reduce(run.span(), Span::including);
    return periods.stream().map(each -> each.log().span()).reduce(ofOwner, Span::including);
  }

  private static boolean fill(List<Occurrence> times, Span logged) {
    Span inner = logged.widenedBy(-Math.min(EDGE_SECONDS, logged.seconds() / 4));
    return seconds(times, inner) >= PERMANENT_SHARE * inner.seconds()
        && times.stream()
            .anyMatch(
                each -> each.span.start() <= inner.start() + Math.min(60, inner.seconds() / 100));
  }

  private static List<Occurrence> join(List<Period> periods, double maxBreakSeconds) {
    periods.sort(Comparator.comparingDouble(each -> each.span().start()));
    List<Occurrence> joined = new ArrayList<>();
    for (int next = 0; next < periods.size(); ) {
      int first = next++;
      Span span = periods.get(first).span();
      while (next < periods.size()
          && periods.get(next).span().start() < span.end() + maxBreakSeconds) {
        span = span.including(periods.get(next++).span());
      }
      joined.add(
          new Occurrence(
              periods.get(first).finding(), span, List.copyOf(periods.subList(first, next))));
    }
    return joined;
  }

  /** In a backlog, {@code handlers-busy} ends whenever the prefetch runs empty for a moment. */
  private List<Occurrence> joinBusyTimes(List<Occurrence> times) {
    List<Occurrence> joined = new ArrayList<>();
    for (int next = 0; next < times.size(); ) {
      Occurrence first = times.get(next++);
      List<Period> parts = new ArrayList<>(first.parts);
      while (next < times.size() && stayedBusy(times.get(next - 1), times.get(next))) {
        parts.addAll(times.get(next++).parts);
      }
      joined.add(
          new Occurrence(first.finding, first.span.including(times.get(next - 1).span), parts));
    }
    return joined;
  }

  /** Between two bursts, the handlers would have had less to do. */
  private boolean stayedBusy(Occurrence earlier, Occurrence later) {
    Timeline calls = run.timeline(earlier.finding.owner());
    Span between = new Span(/* start= */ earlier.span.end(), /* end= */ later.span.start());
    Span all = earlier.span.including(later.span);
    return FindingMeaning.of(earlier.finding).equals(Optional.of(FindingMeaning.HANDLERS_BUSY))
        && Math.max(between.seconds(), calls.stepSeconds()) <= MAX_BUSY_BREAK_SECONDS
        && between.seconds() <= all.seconds() / 4
        && calls.totals(between).sum() / 1e3 / between.seconds()
            > STILL_BUSY_SHARE * calls.messagesInStage(all);
  }

  /** Returns those that overlap this time and do not last the whole log, in the order of time. */
  List<Occurrence> during(Span time) {
    return temporary.stream().filter(each -> each.span.overlaps(time)).toList();
  }

  List<Occurrence> of(Incident incident) {
    return temporary.stream().filter(each -> each.belongsTo(incident)).toList();
  }

  /** Returns the long times of a code in the run, also the permanent ones, joined across breaks. */
  List<Occurrence> lasting(String code, double minSeconds, double maxBreakSeconds) {
    return Stream.concat(temporary.stream(), permanent.stream())
        .filter(each -> each.finding.code().equals(code) && each.span.seconds() >= minSeconds)
        .flatMap(each -> each.parts.stream())
        .collect(Collectors.groupingBy(Period::finding))
        .values()
        .stream()
        .flatMap(periods -> join(periods, maxBreakSeconds).stream())
        .filter(each -> each.span.overlaps(run.span()))
        .toList();
  }

  /** Returns those that last the whole log. */
  List<Occurrence> permanent() {
    return permanent.stream().filter(each -> each.span.overlaps(run.span())).toList();
  }

  /** They must have it at once. In a rolling restart, one after the other lacks a connection. */
  boolean isInAllInstances(Occurrence time) {
    List<Double> moments = MissingInstances.moments(time.span);
    long inAll = moments.stream().filter(moment -> isInAllInstancesAt(time, moment)).count();
    return inAll * time.span.seconds() / moments.size()
        >= Math.min(time.span.seconds() / 2, Incidents.SAME_TROUBLE_SECONDS);
  }

  private boolean isInAllInstancesAt(Occurrence time, double moment) {
    return instancesOf(List.of(time), new Span(moment, moment).widenedBy(1))
        .containsAll(instances.runningAt(time.finding.owner(), moment));
  }

  List<String> instancesOf(List<Occurrence> times, Span within) {
    return times.stream()
        .flatMap(each -> each.parts.stream())
        .filter(part -> part.span().overlaps(within))
        .map(part -> instances.nameOf(part.log()))
        .distinct()
        .sorted()
        .toList();
  }

  /** Returns the instances that could have had these findings in this time. */
  List<String> instancesWithTheOwners(List<Occurrence> times, Span within) {
    List<SeriesName> owners = times.stream().map(each -> each.finding.owner()).distinct().toList();
    return run.logs().stream()
        .filter(log -> log.lifetime().overlaps(within))
        .filter(
            log -> owners.contains(LoggedFinding.MESSAGING) || owners.stream().anyMatch(log::has))
        .map(instances::nameOf)
        .toList();
  }

  /** Returns a list for each finding. The one that has the most of this time is first. */
  static List<List<Occurrence>> grouped(List<Occurrence> all, Span time) {
    Map<String, List<Occurrence>> byLabel =
        all.stream()
            .collect(
                Collectors.groupingBy(
                    each -> each.finding.label(), TreeMap::new, Collectors.toList()));
    return byLabel.values().stream()
        .sorted(Comparator.comparingDouble(times -> -seconds(times, time)))
        .toList();
  }

  static double seconds(List<Occurrence> times, Span within) {
    return times.stream().mapToDouble(each -> each.span.sharedSeconds(within)).sum();
  }
}
