package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.Findings.Occurrence;
import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Set;
import java.util.StringJoiner;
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
        byCode(findings.of(incident), incident.span()).stream()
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
        byCode(findings.permanent(), run.span()).stream()
            .map(times -> label(times) + where(times, run.span())));
    addNote(
        notes,
        "Findings that belong to no incident: ",
        byCode(others, run.span()).stream()
            .map(
                times ->
                    label(times)
                        + " for "
                        + length(times, run.span())
                        + (times.size() > Findings.grouped(times, run.span()).size()
                            ? " in all"
                            : "")));
    if (!run.findings().isComplete()) {
      notes.add(
          "The logs have so many findings that the shortest were left out. To see them, pass fewer files.");
    }
    return notes.stream();
  }

  /** If there are too many, those of the incidents are preferred. */
  List<Summary.Band> bands(List<Incident> incidents) {
    List<List<Occurrence>> all = new ArrayList<>(byCode(findings.during(run.span()), run.span()));
    all.addAll(byCode(findings.permanent(), run.span()));
    Set<LoggedFinding> ofIncidents =
        incidents.stream()
            .flatMap(each -> findings.of(each).stream())
            .map(Occurrence::finding)
            .collect(Collectors.toSet());
    all.sort(
        Comparator.comparing(
            times -> times.stream().map(Occurrence::finding).noneMatch(ofIncidents::contains)));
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

  /** Returns a list for each code. The one that has the most of this time is first. */
  private static Collection<List<Occurrence>> byCode(List<Occurrence> all, Span time) {
    return Findings.grouped(all, time).stream()
        .flatMap(List::stream)
        .collect(
            Collectors.groupingBy(
                each -> each.finding().code(), LinkedHashMap::new, Collectors.toList()))
        .values();
  }

  private static String label(List<Occurrence> times) {
    List<String> consumers = owners(times, false);
    List<String> publishers = owners(times, true);
    StringJoiner label = new StringJoiner(" and of ", times.get(0).finding().code() + " of ", "");
    if (!consumers.isEmpty()) {
      label.add(Notes.list(consumers));
    }
    if (!publishers.isEmpty()) {
      label.add(
          (publishers.size() > 1 ? "the publishers " : "the publisher ") + Notes.list(publishers));
    }
    return label.toString();
  }

  private static List<String> owners(List<Occurrence> times, boolean publishers) {
    return times.stream()
        .map(each -> each.finding().owner())
        .filter(owner -> owner.isOfPublisher() == publishers)
        .map(SeriesName::source)
        .distinct()
        .sorted()
        .toList();
  }

  private static String length(List<Occurrence> times, Span within) {
    List<List<Occurrence>> byOwner = Findings.grouped(times, within);
    return (byOwner.size() > 1 ? "up to " : "")
        + Durations.ofSeconds(Findings.seconds(byOwner.get(0), within));
  }

  private String where(List<Occurrence> times, Span within) {
    List<String> names = findings.instancesOf(times, within);
    return names.size() > 1 && names.containsAll(findings.instancesWithTheOwners(times, within))
        ? " in all instances"
        : " in " + Notes.list(names);
  }
}
