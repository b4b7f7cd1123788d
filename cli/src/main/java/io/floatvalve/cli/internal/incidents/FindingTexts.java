package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.series.Finding;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Describes the findings of a run for its {@link Summary}. */
record FindingTexts(Recording run, Findings findings) {
  private static final int MAX_LISTED = 6;
  private static final int MAX_BANDS = 12;

  /** A shorter finding, such as the lack of a connection at startup, is only drawn. */
  private static final double MIN_NOTED_SECONDS = 5;

  List<String> of(Incident incident) {
    return limited(
        Findings.grouped(findings.of(incident), incident.span()).stream()
            .map(
                times ->
                    label(times)
                        + " for "
                        + length(times, incident.span())
                        + where(times, incident.span())));
  }

  Stream<String> notes(List<Incident> incidents) {
    List<Occurrence> others =
        findings.during(run.span()).stream()
            .filter(time -> time.span().seconds() >= MIN_NOTED_SECONDS)
            .filter(time -> incidents.stream().noneMatch(time::belongsTo))
            .toList();
    List<String> notes = new ArrayList<>();
    addNote(
        notes,
        "Findings that last the whole log: ",
        Findings.grouped(findings.permanent(), run.span()).stream()
            .map(times -> label(times) + where(times, run.span())));
    addNote(
        notes,
        "Findings that belong to no incident: ",
        Findings.grouped(others, run.span()).stream()
            .map(
                times ->
                    label(times)
                        + " for "
                        + length(times, run.span())
                        + (times.size() > 1 ? " in all" : "")));
    if (!run.findings().isComplete()) {
      notes.add(
          "The logs have so many findings that the shortest were left out. To see them, pass fewer files.");
    }
    return notes.stream();
  }

  /** If there are too many, those of the incidents are preferred. */
  List<Summary.Band> bands(List<Incident> incidents) {
    List<List<Occurrence>> all =
        new ArrayList<>(Findings.grouped(findings.during(run.span()), run.span()));
    Set<Finding> ofIncidents =
        incidents.stream()
            .flatMap(each -> findings.of(each).stream())
            .map(Occurrence::finding)
            .collect(Collectors.toSet());
    all.sort(Comparator.comparing(times -> !ofIncidents.contains(times.get(0).finding())));
    return all.stream()
        .limit(MAX_BANDS)
        .map(
            times ->
                new Summary.Band(
                    label(times),
                    times.stream().map(each -> each.span().within(run.span())).toList()))
        .toList();
  }

  private static void addNote(List<String> notes, String start, Stream<String> texts) {
    List<String> listed = limited(texts);
    if (!listed.isEmpty()) {
      notes.add(start + String.join("; ", listed) + ".");
    }
  }

  private static List<String> limited(Stream<String> texts) {
    List<String> all = texts.toList();
    return all.size() <= MAX_LISTED
        ? all
        : Stream.concat(
                all.stream().limit(MAX_LISTED),
                Stream.of("and " + (all.size() - MAX_LISTED) + " more"))
            .toList();
  }

  private static String label(List<Occurrence> times) {
    return times.get(0).finding().label();
  }

  private static String length(List<Occurrence> times, Span within) {
    return Durations.ofSeconds(Findings.seconds(times, within));
  }

  private String where(List<Occurrence> times, Span within) {
    return " in " + Notes.list(findings.instancesOf(times, within));
  }
}
