package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The incidents of one row in a report: usually a single one, or all times of a trouble that keeps
 * returning. A database that fails every three minutes would otherwise fill the list, and hide the
 * other incidents.
 *
 * <p>More than five incidents with the same cause, in the same publishers, consumers and instances,
 * share a row. One that lasts more than three times as long as their median keeps its own.
 *
 * @param times in the order of time
 */
record Recurrence(List<Incident> times) {
  private static final int MAX_SEPARATE = 5;
  private static final double MAX_LENGTH_FACTOR = 3;

  private record Trouble(Set<String> sources, Set<String> instances, String cause, String advice) {
    static Trouble of(Incident incident) {
      return new Trouble(
          incident.series().stream().map(SeriesName::source).collect(Collectors.toSet()),
          Set.copyOf(incident.instances()),
          incident.cause(),
          incident.advice());
    }
  }

  /** Takes incidents in the order of time. */
  static List<Recurrence> findIn(List<Incident> incidents) {
    List<Recurrence> rows = new ArrayList<>();
    for (List<Incident> same :
        incidents.stream()
            .collect(Collectors.groupingBy(Trouble::of, LinkedHashMap::new, Collectors.toList()))
            .values()) {
      double longest = MAX_LENGTH_FACTOR * new Recurrence(same).medianSeconds();
      List<Incident> usual = same.stream().filter(each -> secondsOf(each) <= longest).toList();
      boolean recurs = usual.size() > MAX_SEPARATE;
      if (recurs) {
        rows.add(new Recurrence(usual));
      }
      same.stream()
          .filter(each -> !recurs || secondsOf(each) > longest)
          .forEach(each -> rows.add(new Recurrence(List.of(each))));
    }
    return rows;
  }

  private static double secondsOf(Incident incident) {
    return incident.span().seconds();
  }

  private double medianSeconds() {
    return times.stream().mapToDouble(Recurrence::secondsOf).sorted().toArray()[times.size() / 2];
  }

  boolean recurs() {
    return times.size() > 1;
  }

  Incident longest() {
    return Collections.max(times, Comparator.comparingDouble(Recurrence::secondsOf));
  }

  List<Span> spans() {
    return times.stream().map(Incident::span).toList();
  }

  /** Returns the time from the start of the first incident to the end of the last. */
  Span span() {
    return spans().stream().reduce(Span.NEVER, Span::including);
  }

  double totalSeconds() {
    return times.stream().mapToDouble(Recurrence::secondsOf).sum();
  }

  String describeTime() {
    return recurs()
        ? Html.count(times.size()) + " times from " + span().describe()
        : span().describeStart();
  }

  String describeLength() {
    String total = Durations.ofSeconds(totalSeconds());
    return recurs()
        ? "about " + Durations.ofSeconds(medianSeconds()) + " each and " + total + " in all"
        : total;
  }
}
