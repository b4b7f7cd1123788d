package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Durations;
import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import io.floatvalve.cli.internal.series.Timelines;
import io.floatvalve.cli.internal.series.Totals;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A time in which the calls of a handler, or confirms, took longer than before. It compares the
 * mean duration, because that determines the throughput. Times with many failures are left out,
 * because a failed call ends early.
 *
 * <p>The rise must be six standard errors, so that uneven calls are no incident. If many calls took
 * 50 ms with a deviation of 60 ms, the mean of 100 calls must exceed 50 + 6 × 60 / √100 = 86 ms.
 * And half of the steps must be slow, and the added time must be three times the longest call, so
 * that a few long jobs are none either. Unless all calls are far slower, it must also be spread
 * over about six calls or more.
 */
record Slowdown(Span span, Totals during, Totals usual) {
  // What a slowdown needs.
  private static final double MIN_HANDLER_MILLIS = 50;
  private static final double MIN_CONFIRM_MILLIS = 200;
  private static final double MIN_SECONDS = 5;
  private static final double STANDARD_ERRORS = 6;
  private static final double LONGEST_CALLS = 3;
  private static final double SLOW_CALLS = 6;

  // The higher the factor by which the mean has risen, the fewer calls prove it.
  private static final double MILD_FACTOR = 1.5;
  private static final double MILD_CONFIRM_FACTOR = 3;
  private static final int MILD_CALLS = 50;
  private static final double SEVERE_FACTOR = 5;
  private static final int SEVERE_CALLS = 20;
  private static final double EXTREME_FACTOR = 50;
  private static final int EXTREME_CALLS = 5;
  private static final double EXTREME_MILLIS = 2_000;

  // What counts as usual.
  private static final int LEVEL_SECONDS = 1_800;
  private static final int USUAL_STEPS = 60;
  private static final int USUAL_CALLS = 300;
  private static final int MIN_BASELINE_CALLS = 10;
  private static final int MIN_BASELINE_CALL_LENGTHS = 20;
  private static final int WARM_UP_SECONDS = 120;
  private static final int QUICK_PERCENTILE = 10;
  private static final int MEDIAN_SAMPLES = 31;
  private static final double SEVERE_FACTOR_OF_MEDIAN = 2;

  // Where a slowdown begins and ends. Its steps may be a little quicker than the whole must be.
  private static final double SLOW_STEP_FACTOR = 1.4;
  private static final double SEVERE_STEP_SHARE = 0.6;
  private static final double CLEAR_STEP_FACTOR = 3;
  private static final int RECOVERY_STEPS = 3;
  private static final int RECOVERY_CALLS = 100;
  private static final double MIN_SHARED_TIME = 0.1;

  // A severe slowdown that lasts longer than both of these is not explained by a burst.
  private static final double BURST_SECONDS = 45;
  private static final double BURST_CALL_LENGTHS = 5;

  // What the description mentions.
  private static final double HEALTHY_INSTANCE_FACTOR = 1.25;
  private static final double NOTABLE_MAX_FACTOR = 10;

  private record Sample(Span span, Totals totals) {}

  static List<Slowdown> findIn(Timelines logs, SeriesName work) {
    Timeline calls = logs.timeline(work);
    List<Sample> samples =
        calls.steps().stream()
            .map(Step::span)
            .filter(time -> work.isOfPublisher() || !FailureIncidents.areMany(logs, work, time))
            .map(time -> new Sample(time, calls.totals(time)))
            .toList();
    double least = work.isOfPublisher() ? MIN_CONFIRM_MILLIS : MIN_HANDLER_MILLIS;
    List<Slowdown> sudden = sudden(samples, least, calls, work);
    Stream<Slowdown> severe =
        severe(samples, least, calls, work).stream()
            .filter(each -> sudden.stream().noneMatch(each::coincidesWith));
    return Stream.concat(sudden.stream(), severe)
        .filter(each -> !each.belongsToABurst(calls))
        .toList();
  }

  private boolean coincidesWith(Slowdown other) {
    return span.sharedSeconds(other.span)
        > MIN_SHARED_TIME * Math.max(span.seconds(), other.span.seconds());
  }

  /**
   * In a burst, batches are larger, confirms wait for each other, and the long calls end together.
   */
  private boolean belongsToABurst(Timeline calls) {
    double secondsWithCalls = calls.steps(span).size() * calls.stepSeconds();
    boolean lasts =
        secondsWithCalls >= Math.max(BURST_SECONDS, BURST_CALL_LENGTHS * during.max() / 1e3);
    return !(lasts && factor() >= SEVERE_FACTOR)
        && calls.isBurst(new Step(span, during.max()).wholeWait());
  }

  /** Compares with a quick part of the whole log, to find a gradual rise or a slow beginning. */
  private static List<Slowdown> severe(
      List<Sample> samples, double least, Timeline calls, SeriesName work) {
    List<Totals> parts = new ArrayList<>();
    Totals part = Totals.NONE;
    for (Sample each : samples) {
      part = part.plus(each.totals);
      if (part.count() >= USUAL_CALLS) {
        parts.add(part);
        part = Totals.NONE;
      }
    }
    parts.sort(Comparator.comparingDouble(Totals::mean));
    List<Slowdown> found = new ArrayList<>();
    for (int next = 0; next < samples.size() && !parts.isEmpty(); ) {
      Totals usual = parts.get(parts.size() * QUICK_PERCENTILE / 100);
      double limit = Math.max(least, SEVERE_FACTOR * usual.mean());
      List<Sample> slow = above(SEVERE_STEP_SHARE * limit, samples.subList(next, samples.size()));
      Slowdown candidate = of(slow, usual);
      boolean isWarmUp = candidate.span.end() < calls.span().start() + WARM_UP_SECONDS;
      List<Sample> reference =
          next * calls.stepSeconds() < WARM_UP_SECONDS ? samples : samples.subList(0, next);
      if (!isWarmUp
          && candidate.isClear(work)
          && candidate.typicalMillis(calls)
              >= Math.max(limit, SEVERE_FACTOR_OF_MEDIAN * medianMillis(reference))) {
        found.add(candidate);
      }
      next += Math.max(1, slow.size());
    }
    return found;
  }

  /** Goes through the steps, and compares each with the healthy ones before it. */
  private static List<Slowdown> sudden(
      List<Sample> samples, double least, Timeline calls, SeriesName work) {
    List<Slowdown> found = new ArrayList<>();
    List<Sample> healthy = new ArrayList<>();
    Totals usual = Totals.NONE;
    for (int next = 0; next < samples.size(); ) {
      double limit = Math.max(least, SLOW_STEP_FACTOR * usual.mean());
      if (samples.get(next).totals.mean() > limit) {
        // The end of a few quick minutes is no slowdown.
        int first = Math.max(0, healthy.size() - (int) (LEVEL_SECONDS / calls.stepSeconds()));
        limit =
            Math.max(
                limit, SLOW_STEP_FACTOR * medianMillis(healthy.subList(first, healthy.size())));
      }
      // The first calls to end are the short ones, so a baseline needs the time of many calls.
      boolean hasBaseline =
          usual.count() >= MIN_BASELINE_CALLS
              && 1e3 * next * calls.stepSeconds() >= MIN_BASELINE_CALL_LENGTHS * usual.mean();
      List<Sample> slow =
          hasBaseline ? above(limit, samples.subList(next, samples.size())) : List.of();
      Slowdown candidate = of(withoutMildEnds(slow, usual), usual);
      int end = next + Math.max(1, slow.size());
      if (candidate.isClear(work) && candidate.typicalMillis(calls) >= MILD_FACTOR * usual.mean()) {
        found.add(candidate);
      } else {
        for (Sample each : samples.subList(next, end)) {
          healthy.add(each);
          usual =
              usual
                  .times(usual.count() > USUAL_CALLS ? 1 - 1.0 / USUAL_STEPS : 1)
                  .plus(each.totals);
        }
      }
      next = end;
    }
    return found;
  }

  /** Estimates what calls took for most of the time, however many a short burst has added. */
  private static double medianMillis(List<Sample> samples) {
    int count = Math.min(MEDIAN_SAMPLES, samples.size());
    return IntStream.range(0, count)
        .mapToDouble(i -> samples.get(i * samples.size() / count).totals.mean())
        .sorted()
        .skip(count / 2)
        .findFirst()
        .orElse(0);
  }

  /** Returns the first samples, up to the one at which their time above the limit is highest. */
  private static List<Sample> above(double limit, List<Sample> samples) {
    double excess = 0;
    double highest = 0;
    double callsSince = 0;
    int end = 0;
    for (int i = 0;
        i < samples.size()
            && excess >= 0
            && (i - end <= RECOVERY_STEPS || callsSince < RECOVERY_CALLS);
        i++) {
      Totals totals = samples.get(i).totals;
      excess += totals.sum() - limit * totals.count();
      callsSince += totals.count();
      if (excess > highest) {
        highest = excess;
        end = i + 1;
        callsSince = 0;
      }
    }
    return samples.subList(0, end);
  }

  /** Chance makes some steps next to an incident a little slow, which would blur its time. */
  private static List<Sample> withoutMildEnds(List<Sample> slow, Totals usual) {
    double limit =
        Math.min(
            CLEAR_STEP_FACTOR * usual.mean(),
            Math.sqrt(usual.mean() * of(slow, usual).during.mean()));
    int[] clear =
        IntStream.range(0, slow.size()).filter(i -> slow.get(i).totals.mean() >= limit).toArray();
    return clear.length == 0 ? List.of() : slow.subList(clear[0], clear[clear.length - 1] + 1);
  }

  private static Slowdown of(List<Sample> samples, Totals usual) {
    Span span = Span.NEVER;
    Totals during = Totals.NONE;
    for (Sample each : samples) {
      span = span.including(each.span);
      during = during.plus(each.totals);
    }
    return new Slowdown(span, during, usual);
  }

  /** Compares a time with the steps just before it. */
  static Slowdown of(Timeline calls, Span time) {
    return new Slowdown(time, calls.totals(time), calls.totals(calls.before(time, USUAL_STEPS)));
  }

  /** The mean of all calls would be lowered by the many that catch up in the last step. */
  private double typicalMillis(Timeline calls) {
    return Timeline.quantile(calls.steps(span), step -> calls.meanMillis(step.span()), 0.5);
  }

  double factor() {
    return during.mean() / usual.mean();
  }

  private double riseMillis() {
    return during.mean() - usual.mean();
  }

  boolean isClear(SeriesName work) {
    return span.seconds() >= MIN_SECONDS
        && (isExtreme() || (isSpread() && (isSevere() || isAtLeastMild(work))))
        && riseMillis() >= STANDARD_ERRORS * standardError()
        && addedMillis() >= LONGEST_CALLS * during.max();
  }

  private boolean isExtreme() {
    return during.count() >= EXTREME_CALLS
        && factor() >= EXTREME_FACTOR
        && during.mean() >= EXTREME_MILLIS;
  }

  private boolean isSevere() {
    return during.count() >= SEVERE_CALLS && factor() >= SEVERE_FACTOR;
  }

  private boolean isAtLeastMild(SeriesName work) {
    return Math.min(during.count(), usual.count()) >= MILD_CALLS
        && factor() >= (work.isOfPublisher() ? MILD_CONFIRM_FACTOR : MILD_FACTOR);
  }

  private boolean isSpread() {
    return Math.pow(addedMillis(), 2) >= SLOW_CALLS * during.squares();
  }

  private double addedMillis() {
    return riseMillis() * during.count();
  }

  private double standardError() {
    // A short baseline can lack the rare long calls, and so have too low a deviation.
    double deviation =
        Math.max(
            usual.deviation(), usual.count() < USUAL_CALLS ? during.deviation() / factor() : 0);
    return Math.hypot(
        usual.deviation() / Math.sqrt(during.count()), deviation / Math.sqrt(usual.count()));
  }

  /** A handler that publishes is as slow as the broker's confirms. */
  boolean waitsForConfirms(Timelines logs, Set<SeriesName> names) {
    return names.stream()
        .filter(name -> name.is(Stage.CONFIRM))
        .anyMatch(name -> of(logs.timeline(name), span).riseMillis() >= riseMillis() / 2);
  }

  String compare(SeriesName work, double meanMillis) {
    return "a %s took %s on average, instead of %s"
        .formatted(
            work.isOfPublisher() ? "confirm" : "call",
            Durations.ofMillis(meanMillis),
            Durations.ofMillis(usual.mean()));
  }

  Incident describe(SeriesName work, Timeline calls, Instances instances) {
    double limit = usual.mean() * Math.max(MILD_FACTOR, Math.sqrt(factor()));
    List<String> affected =
        instances.affected(
            work,
            span,
            row -> row.meanMillis() >= limit,
            row -> row.meanMillis() < HEALTHY_INSTANCE_FACTOR * usual.mean());
    double mean =
        instances.during(work, span).stream()
            .filter(row -> affected.contains(row.instance()))
            .mapToDouble(Instances.Row::meanMillis)
            .average()
            .orElse(typicalMillis(calls));
    String measured = compare(work, mean);
    // A call is logged at its end. This is the length of the calls that took most of the time.
    Span whole =
        new Span(span.start() - Math.floor(during.squares() / during.sum() / 1e3), span.end());
    String longest =
        during.max() > NOTABLE_MAX_FACTOR * mean
            ? ", and up to " + Durations.ofMillis(during.max())
            : "";
    return new Incident(
            work.isOfPublisher() ? Kind.BROKER : Kind.HANDLER, work, whole, measured + longest)
        .in(affected);
  }
}
