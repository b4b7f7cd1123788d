package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import io.floatvalve.cli.internal.series.SeriesName.Subset;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Writes the diagnosis at the top of a latency report: when there was a stall or an {@link
 * Incident}, which stage has most of the p99, and what to try.
 *
 * <p>A <em>sum</em> is a series that covers several stages, which are its <em>parts</em>. For
 * example, the publish latency is the sum of the send queue and the confirm. A part is named as the
 * slow one if it has at least half of the sum.
 */
public final class Summary {
  private static final double MIN_GAP_SECONDS = 30;
  private static final double MIN_ADVISED_MILLIS = 50;
  private static final double MAX_WARM_UP_MILLIS = 3000;

  private record StallOf(SeriesName name, Stall stall) {}

  private final Recording run;
  private final List<Incident> incidents;
  private final List<String> sentences = new ArrayList<>();
  private final Set<SeriesName> incident = new LinkedHashSet<>();
  private final Set<String> advice = new LinkedHashSet<>();

  private Summary(Recording run) {
    this.run = run;
    incidents = Incident.findIn(run);
  }

  public static Summary of(Recording run) {
    Summary summary = new Summary(run);
    summary.write();
    return summary;
  }

  public List<String> sentences() {
    return List.copyOf(sentences);
  }

  /** Returns the series that show a stall or an incident, in the order of the sentences. */
  public List<SeriesName> incident() {
    return List.copyOf(incident);
  }

  private void write() {
    List<SeriesName> sums =
        sums().stream().sorted(Comparator.comparingDouble(this::p99).reversed()).toList();
    List<StallOf> stalls = stalls(sums);
    addIncidents(stalls);
    addRetries();
    Set<String> kinds = new HashSet<>();
    for (SeriesName sum : sums) {
      if (kinds.add(kind(sum))) {
        sentences.add(describeP99(sum, sums));
      }
    }
    if (stalls.isEmpty()) {
      String text = (incident.isEmpty() ? describeSlowest(sums) : "") + describeGap(sums);
      if (!text.isEmpty()) {
        sentences.add(text.strip());
      }
    }
    if (!advice.isEmpty()) {
      sentences.add("What to try: " + String.join(" ", advice));
    }
  }

  /**
   * Describes the worst stall, and the worst incident apart from its cause; the worse one first.
   */
  private void addIncidents(List<StallOf> stalls) {
    Stream<Incident> others = incidents.stream().filter(each -> !each.isInterruption());
    Comparator<Incident> byHarm =
        Comparator.comparingDouble(each -> worstMillis(each) * each.span().seconds());
    if (stalls.isEmpty()) {
      others.max(byHarm).ifPresent(this::add);
      return;
    }
    Stall worst = stalls.get(0).stall();
    Cause cause = cause(stalls.get(0));
    Optional<Incident> other =
        others
            .filter(each -> !each.equals(cause.incident()))
            .filter(
                each ->
                    each.kind() != Incident.Kind.CONFIRMS
                        || !cause.isBroker()
                        || !each.span().overlaps(worst.span()))
            .max(byHarm);
    Predicate<Incident> leads =
        each ->
            worstMillis(each) > worst.maxMillis()
                && !(cause.incident() != null && each.span().overlaps(worst.span()));
    other.filter(leads).ifPresent(this::add);
    addStalls(stalls, cause);
    other.filter(leads.negate()).ifPresent(this::add);
  }

  /** Returns the highest latency of an incident, including the retries that it has caused. */
  private double worstMillis(Incident of) {
    return timeline(of.series().with(Subset.RETRIED_MESSAGES)).steps().stream()
        .filter(step -> of.kind() == Incident.Kind.FAILURES && step.wholeWait().overlaps(of.span()))
        .mapToDouble(Step::maxMillis)
        .reduce(
            Math.max(
                timeline(of.series()).maxMillis(of.span()),
                timeline(of.series().with(Stage.END_TO_END)).maxMillis(of.span())),
            Math::max);
  }

  private void add(Incident found) {
    if (run.has(found.series())) {
      incident.add(found.series());
    }
    if (found.kind() == Incident.Kind.FAILURES && run.has(found.series().with(Stage.END_TO_END))) {
      incident.add(found.series().with(Stage.END_TO_END));
    }
    sentences.add(found.sentence() + addAdvice(new Cause(found)));
  }

  /** Describes the consumer with the most failed calls. */
  private void addRetries() {
    run.names().stream()
        .filter(name -> name.is(Subset.FAILED_CALLS))
        .max(Comparator.comparingLong(name -> run.get(name).count()))
        .ifPresent(failed -> sentences.add(Failures.describeAll(run, failed)));
  }

  /** Returns the series that are no part of another. The planned time contains all others. */
  private List<SeriesName> sums() {
    if (run.has(SeriesName.PLANNED)) {
      return List.of(SeriesName.PLANNED);
    }
    Set<SeriesName> parts =
        run.names().stream().flatMap(name -> parts(name).stream()).collect(Collectors.toSet());
    boolean onlySubsets = run.names().stream().allMatch(SeriesName::isSubset);
    return run.names().stream()
        .filter(name -> !parts.contains(name) && (onlySubsets || !name.isSubset()))
        .toList();
  }

  private List<SeriesName> parts(SeriesName sum) {
    Stream<SeriesName> parts = Stream.empty();
    if (sum.equals(SeriesName.PLANNED)) {
      parts =
          Stream.of("publisher.send_queue", "consumer.transit", "consumer.prefetch")
              .map(SeriesName::of);
    } else if (sum.is(Stage.PUBLISH)) {
      parts = Stream.of(Stage.SEND_QUEUE, Stage.CONFIRM).map(sum::with);
    } else if (sum.is(Stage.END_TO_END)) {
      parts = Stream.of(Stage.TRANSIT, Stage.PREFETCH, Stage.HANDLER).map(sum::with);
    }
    // A stage that is slower than its sum has messages that the sum lacks. Earlier releases logged
    // the delay of a retry in that way.
    double limit = Math.max(Stall.MIN_MILLIS, 2 * run.get(sum).millisAt(100));
    return parts.filter(run::has).filter(part -> run.get(part).millisAt(100) <= limit).toList();
  }

  private static String kind(SeriesName name) {
    if (name.stage().isEmpty()) {
      return "tags";
    }
    return name.isOfPublisher() ? "publishers" : "consumers";
  }

  private String describeP99(SeriesName sum, List<SeriesName> sums) {
    boolean hasOthers =
        sums.stream()
            .anyMatch(
                other -> kind(other).equals(kind(sum)) && !other.source().equals(sum.source()));
    String rank = hasOthers ? ", the highest of all " + kind(sum) : "";
    String text = "The p99 of %s is %s%s.".formatted(subject(sum), millis(p99(sum)), rank);
    Optional<SeriesName> part = mainPart(sum, this::p99);
    if (part.isEmpty() && Failures.retriesDecideP99(run, sum)) {
      return text + " Most of it is the wait for retries.";
    }
    SeriesName slow = part.orElse(sum);
    // A step's maximum is a float, and can be a little lower than the same value in the total.
    double least = 0.99 * p99(slow);
    Cause cause = cause(slow, step -> step.maxMillis() >= least);
    if (part.isPresent()) {
      String wait =
          (cause.isBroker() ? " a wait for the broker," : "")
              + (waitsForHandler(slow, cause) ? " a wait for the handler," : "");
      text +=
          " Most of it is%s in the stage %s (p99 %s)."
              .formatted(wait, slow.shortLabel(), millis(p99(slow)));
    } else if (!parts(sum).isEmpty()) {
      text += " No stage has half of it.";
    }
    // Advice for a p99 would distract from an incident, or from a higher p99.
    return incident.isEmpty() && sum.equals(sums.get(0)) && p99(sum) >= MIN_ADVISED_MILLIS
        ? text + addAdvice(cause)
        : text;
  }

  private static boolean waitsForHandler(SeriesName stage, Cause cause) {
    return cause.incident() != null
        && !cause.incident().isInterruption()
        && !cause.isBroker()
        && !stage.is(Stage.HANDLER);
  }

  /** Returns the stalls, the worst first. */
  private List<StallOf> stalls(List<SeriesName> sums) {
    return sums.stream()
        .flatMap(
            name ->
                Stall.findIn(withoutRetries(name)).stream().map(stall -> new StallOf(name, stall)))
        .filter(each -> !isWarmUp(each))
        .sorted(Comparator.comparingDouble((StallOf each) -> each.stall().maxMillis()).reversed())
        .toList();
  }

  /**
   * The delay of a retry is no stall. Where it is the maximum, the slowest stage counts instead.
   */
  private List<Step> withoutRetries(SeriesName sum) {
    Timeline retried = timeline(sum.with(Subset.RETRIED_MESSAGES));
    if (!sum.is(Stage.END_TO_END) || retried.steps().isEmpty()) {
      return timeline(sum).steps();
    }
    List<Timeline> parts = parts(sum).stream().map(this::timeline).toList();
    List<Step> steps = new ArrayList<>();
    for (Step step : timeline(sum).steps()) {
      double stage =
          parts.stream().mapToDouble(part -> part.maxMillis(step.span())).max().orElse(0);
      // The two series are not read at the same instant, so a retry can be in the interval before.
      int earlier = stage < step.maxMillis() / 3 ? 60 : 0;
      Span near = timeline(sum).before(step.span(), earlier).including(step.span());
      boolean isRetry = retried.maxMillis(near) >= step.maxMillis();
      steps.add(isRetry ? new Step(step.span(), Math.min(stage, step.maxMillis())) : step);
    }
    return steps;
  }

  /** A JVM that has just started is slow for a moment. A load test leaves that time out itself. */
  private boolean isWarmUp(StallOf of) {
    Span stall = of.stall().span();
    return of.stall().maxMillis() < MAX_WARM_UP_MILLIS
        && (of.name().is(Stage.END_TO_END) || of.name().is(Stage.PUBLISH))
        && !of.name().equals(SeriesName.PLANNED)
        && run.logs().stream().anyMatch(log -> log.beginsWith(of.name(), stall));
  }

  private Optional<SeriesName> mainPart(StallOf of) {
    return mainPart(
        of.name(),
        name ->
            name.equals(of.name())
                ? of.stall().maxMillis()
                : timeline(name).maxMillis(of.stall().span()));
  }

  private Cause cause(StallOf of) {
    Stall stall = of.stall();
    Cause cause =
        cause(
            mainPart(of).orElse(of.name()),
            step ->
                step.span().overlaps(stall.span()) && step.maxMillis() >= stall.maxMillis() / 2);
    return cause.isBusyHandler()
        ? Traffic.during(run, of.name().with(Stage.HANDLER), stall.span())
            .map(Cause::new)
            .orElse(cause)
        : cause;
  }

  private void addStalls(List<StallOf> stalls, Cause cause) {
    SeriesName sum = stalls.get(0).name();
    Stall worst = stalls.get(0).stall();
    Optional<SeriesName> part = mainPart(stalls.get(0));
    String what = "There was a stall";
    String where = part.map(name -> ", mostly in the stage " + name.shortLabel()).orElse("");
    if (cause.incident() != null) {
      add(cause.incident());
      where = ", because messages waited for " + cause.incident().kind().waitedFor;
    } else if (cause.isBroker()) {
      what = "The broker or the network stalled";
      where = "";
    }
    incident.add(sum);
    String stall =
        "%s %s: %s reached %s%s%s."
            .formatted(
                what,
                worst.span().between(),
                subject(sum),
                millis(worst.maxMillis()),
                timeline(sum).maxMillis(worst.span()) > worst.maxMillis() ? " without retries" : "",
                where);
    sentences.add(stall + addAdvice(cause) + describeOthers(stalls));
  }

  /** Counts stalls of several series at the same time as one. */
  private static String describeOthers(List<StallOf> worstFirst) {
    List<Stall> distinct = new ArrayList<>();
    for (StallOf each : worstFirst) {
      if (distinct.stream().noneMatch(worse -> worse.span().overlaps(each.stall().span()))) {
        distinct.add(each.stall());
      }
    }
    if (distinct.size() == 1) {
      return "";
    }
    return (distinct.size() == 2
            ? " Another stall was "
            : " Of " + Html.count(distinct.size() - 1) + " other stalls, the worst was ")
        + distinct.get(1).span().between()
        + " ("
        + millis(distinct.get(1).maxMillis())
        + ").";
  }

  private String describeSlowest(List<SeriesName> sums) {
    double max = sums.stream().mapToDouble(name -> run.get(name).millisAt(100)).max().orElse(0);
    if (max < Stall.MIN_MILLIS) {
      return "No recorded message stalled: the slowest took " + millis(max) + ".";
    }
    List<List<Step>> steps = sums.stream().map(this::withoutRetries).toList();
    if (steps.stream()
        .anyMatch(each -> Timeline.most(each, step -> step.maxMillis() >= Stall.MIN_MILLIS))) {
      return "It was slow for most of this time, and the slowest took "
          + millis(max)
          + ". A longer time may show when that began.";
    }
    return "Nothing stands out as an incident: the slowest message took " + millis(max) + ".";
  }

  /** Messages that are still stuck have no latency yet. They only leave an unusual gap. */
  private String describeGap(List<SeriesName> sums) {
    for (SeriesName sum : sums) {
      List<Span> gaps =
          timeline(sum).gaps(run.span().end()).stream()
              .sorted(Comparator.comparingDouble(Span::seconds).reversed())
              .toList();
      double least = Math.max(MIN_GAP_SECONDS, gaps.size() > 1 ? 3 * gaps.get(1).seconds() : 0);
      if (!gaps.isEmpty() && gaps.get(0).seconds() >= least) {
        return " But %s has no latencies from %s: it had no messages, or they were stuck."
            .formatted(subject(sum), gaps.get(0).describe());
      }
    }
    return "";
  }

  /** Returns the slowest part of a sum, if it has half of it or more. */
  private Optional<SeriesName> mainPart(SeriesName sum, ToDoubleFunction<SeriesName> millis) {
    return parts(sum).stream()
        .max(Comparator.comparingDouble(millis))
        .filter(part -> millis.applyAsDouble(part) >= millis.applyAsDouble(sum) / 2);
  }

  private Cause cause(SeriesName stage, Predicate<Step> isSlow) {
    return Cause.of(
        run, incidents, stage, timeline(stage).steps().stream().filter(isSlow).toList());
  }

  /** Keeps the advice for the end, and returns the evidence unless the cause was already named. */
  private String addAdvice(Cause cause) {
    return !cause.advice().isEmpty() && advice.add(cause.advice()) ? cause.evidence() : "";
  }

  private static String subject(SeriesName name) {
    if (name.equals(SeriesName.PLANNED)) {
      return "the latency from the planned send time";
    }
    return name.stage().isEmpty() ? name.source() : name.source() + " (" + name.shortLabel() + ")";
  }

  private double p99(SeriesName name) {
    return run.get(name).millisAt(99);
  }

  private Timeline timeline(SeriesName name) {
    return run.timeline(name);
  }

  private static String millis(double millis) {
    return Html.millis(millis) + " ms";
  }
}
