package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The texts at the top of a latency report, which the terminal also prints. */
public final class Summary {
  private static final int MAX_ROWS = 50;
  private static final int MAX_NAMES_IN_A_ROW = 20;

  /**
   * An incident, or all {@code times} of one that recurs. {@code instances} is empty unless only
   * some were affected.
   */
  public record Row(
      int number,
      List<Span> times,
      List<SeriesName> series,
      String when,
      String length,
      String names,
      String instances,
      String measured,
      String cause,
      List<String> findings) {
    /** Returns whether the publisher or consumer with this stage was affected. */
    public boolean affects(SeriesName stage) {
      return series.stream().anyMatch(stage::hasSameOwner);
    }

    /** Returns the cause in words that need no label before them. */
    public String heading() {
      return cause.equals(Kind.UNKNOWN.cause) ? "the logs do not show the cause" : cause;
    }
  }

  /** The times of a finding. */
  public record Band(String label, List<Span> times) {}

  /** An instance, and the number of incidents that name it. */
  public record Compared(Instances.Row row, long incidents, boolean standsOut) {}

  private final Recording run;
  private final FindingTexts findingTexts;
  private final List<Incident> incidents;
  private final List<Recurrence> listed;
  private final List<List<Compared>> instances = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();

  private Summary(Recording run) {
    this.run = run;
    Instances all = new Instances(run.logs());
    Incidents found = new Incidents(run, all);
    Findings findings = new Findings(run, all);
    findingTexts = new FindingTexts(run, findings);
    List<Incident> separate = found.list(findings);
    incidents = new SharedIncidents(run, all).join(separate);
    List<Recurrence> rows = Recurrence.findIn(incidents);
    listed =
        rows.stream()
            .sorted(Comparator.comparingDouble(Recurrence::totalSeconds).reversed())
            .limit(MAX_ROWS)
            .sorted(Comparator.comparingDouble(each -> each.span().start()))
            .toList();
    if (listed.size() < rows.size()) {
      notes.add("Only the " + MAX_ROWS + " longest incidents are listed.");
    }
    Incidents.worksIn(run).forEach(work -> compare(all.during(work, run.span()), separate));
    Stream.of(
            Notes.failures(run),
            Notes.unmeasured(run),
            Notes.oddInstances(oddWithoutIncident()),
            Notes.gaps(run, incidents),
            Notes.usualWaits(found.usualWaits()),
            findingTexts.notes(incidents),
            Notes.accuracy(run, incidents))
        .forEach(each -> each.forEach(notes::add));
  }

  public static Summary of(Recording run) {
    return new Summary(run);
  }

  private void compare(List<Instances.Row> rows, List<Incident> separate) {
    if (rows.size() > 1) {
      List<Instances.Row> odd = Instances.odd(rows);
      instances.add(
          rows.stream()
              .map(
                  row -> {
                    long named =
                        separate.stream()
                            .filter(
                                each ->
                                    each.owner().hasSameOwner(row.work())
                                        && each.instances().contains(row.instance()))
                            .count();
                    return new Compared(row, named, named > 0 || odd.contains(row));
                  })
              .toList());
    }
  }

  private List<Instances.Row> oddWithoutIncident() {
    return instances.stream()
        .flatMap(List::stream)
        .filter(each -> each.standsOut && each.incidents == 0)
        .map(Compared::row)
        .toList();
  }

  public String verdict() {
    String time = Durations.ofSeconds(run.span().seconds());
    if (incidents.isEmpty()) {
      return "No incident in " + time + reservation() + ".";
    }
    Incident longest =
        incidents.stream()
            .max(Comparator.comparingDouble(each -> each.span().seconds()))
            .orElseThrow();
    return (incidents.size() == 1
            ? "1 incident in " + time + ". It"
            : Html.count(incidents.size()) + " incidents in " + time + ". The longest")
        + " affected "
        + Notes.list(names(longest))
        + " for "
        + Durations.ofSeconds(longest.span().seconds())
        + (longest.cause().equals(Kind.UNKNOWN.cause) ? "." : ": " + longest.cause() + ".");
  }

  /** Trouble that lasts through the whole log has no healthy time from which it could stand out. */
  private String reservation() {
    return Stall.stagesIn(run).stream()
        .filter(
            name ->
                Timeline.most(
                    run.timeline(name).steps(),
                    step -> step.maxMillis() >= Incidents.MIN_WAIT_MILLIS))
        .max(Comparator.comparingDouble(name -> run.get(name).millisAt(100)))
        .map(
            name ->
                ", but messages of %s waited long for most of this time, up to %s"
                    .formatted(name.source(), Durations.ofMillis(run.get(name).millisAt(100))))
        .or(() -> Notes.silenceAtTheEnd(run).map(text -> ", but " + text))
        .orElseGet(() -> oddWithoutIncident().isEmpty() ? "" : ", but the instances differ");
  }

  public List<Row> rows() {
    return IntStream.range(0, listed.size()).mapToObj(i -> rowOf(i + 1, listed.get(i))).toList();
  }

  private Row rowOf(int number, Recurrence all) {
    Incident longest = all.longest();
    String which =
        all.recurs()
            ? "the longest time, from " + longest.span().describeAsPartOf(run.span()) + ": "
            : "";
    return new Row(
        number,
        all.spans(),
        all.times().stream().flatMap(each -> each.series().stream()).distinct().toList(),
        all.describeTime(),
        all.describeLength(),
        Notes.list(names(longest), MAX_NAMES_IN_A_ROW),
        Notes.list(longest.instances()),
        which + measured(longest),
        longest.cause(),
        findingTexts.of(longest));
  }

  public List<Band> bands() {
    return findingTexts.bands(listed.stream().flatMap(each -> each.times().stream()).toList());
  }

  private static List<String> names(Incident incident) {
    return incident.series().stream()
        .map(name -> name.equals(SeriesName.PLANNED) ? "the load test" : name.source())
        .distinct()
        .sorted()
        .toList();
  }

  private String measured(Incident incident) {
    List<String> parts = new ArrayList<>(incident.measured());
    if (incident.unconfirmed() > 0) {
      parts.add(unconfirmed(incident));
    }
    double retries = retryMillis(incident);
    if (incident.waitMillis() > 0) {
      parts.add(
          (incident.owner().stage().isEmpty() ? "the latency reached " : "messages waited up to ")
              + Durations.ofMillis(incident.waitMillis()));
    }
    if (retries > incident.waitMillis()) {
      parts.add("retried messages took up to " + Durations.ofMillis(retries));
    }
    if (Notes.lacksTransit(run, incident.owner())) {
      parts.add("the wait at the broker is not measured");
    }
    return String.join("; ", parts);
  }

  private static String unconfirmed(Incident incident) {
    List<String> publishers =
        incident.series().stream()
            .filter(name -> name.is(Subset.UNCONFIRMED_MESSAGES))
            .map(SeriesName::source)
            .sorted()
            .toList();
    return "%s messages of %s were not confirmed"
        .formatted(Html.count(incident.unconfirmed()), Notes.list(publishers));
  }

  private double retryMillis(Incident incident) {
    return !incident.kind().hasFailedCalls()
        ? 0
        : incident.series().stream()
            .map(name -> name.with(Subset.RETRIED_MESSAGES))
            .distinct()
            .flatMap(name -> run.timeline(name).steps().stream())
            .filter(step -> step.wholeWait().overlaps(incident.span()))
            .mapToDouble(Step::maxMillis)
            .max()
            .orElse(0);
  }

  /** Returns the instances of each publisher and consumer that has several. */
  public List<List<Compared>> instances() {
    return instances;
  }

  /** Returns the instances of the publisher or consumer with this stage, if it has several. */
  public List<Compared> instancesOf(SeriesName stage) {
    return instances.stream()
        .filter(group -> group.get(0).row.work().hasSameOwner(stage))
        .findFirst()
        .orElse(List.of());
  }

  /** Adds up the incidents of the publisher or consumer with this stage, also unlisted ones. */
  public double incidentSeconds(SeriesName stage) {
    return incidents.stream()
        .filter(each -> each.series().stream().anyMatch(stage::hasSameOwner))
        .mapToDouble(each -> each.span().seconds())
        .sum();
  }

  /** Returns the advice for the incidents, and what else the reader should know. */
  public List<String> notes() {
    Stream<String> advice =
        listed.stream()
            .map(each -> each.longest().advice())
            .filter(text -> !text.isEmpty())
            .distinct()
            .map(text -> "What to try for " + incidentsWith(text) + ": " + text);
    return Stream.concat(advice, notes.stream()).toList();
  }

  private String incidentsWith(String advice) {
    List<String> numbers =
        IntStream.range(0, listed.size())
            .filter(i -> listed.get(i).longest().advice().equals(advice))
            .mapToObj(i -> Integer.toString(i + 1))
            .toList();
    int last = numbers.size() - 1;
    return (last == 0
            ? "incident "
            : "incidents " + String.join(", ", numbers.subList(0, last)) + " and ")
        + numbers.get(last);
  }

  /** Returns all this for a terminal, in which a row of the table would be too wide. */
  public List<String> lines() {
    List<String> lines = new ArrayList<>(List.of(verdict()));
    for (Row row : rows()) {
      lines.add("");
      lines.add(
          "%d. %s, for %s: %s%s"
              .formatted(
                  row.number,
                  row.when,
                  row.length,
                  row.names,
                  row.instances.isEmpty() ? "" : ", in " + row.instances));
      lines.add("   cause: " + row.cause);
      lines.add("   measured: " + row.measured);
      row.findings.forEach(finding -> lines.add("   finding: " + finding));
    }
    if (!listed.isEmpty() && !notes().isEmpty()) {
      lines.add("");
    }
    lines.addAll(notes());
    return lines;
  }
}
