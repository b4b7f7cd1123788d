package io.floatvalve.cli.internal.incidents;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A time in which messages waited at least a second, and ten times as long as usual. A long call or
 * the delay of a retry is no such wait.
 *
 * <p>Healthy bursts on Pulsar can meet this definition, because their messages do wait that long,
 * and a log does not say what the service expects.
 *
 * @param stage the one in which they waited longest
 * @param span contains the whole wait of these messages
 */
public record Stall(SeriesName stage, Span span, double maxMillis) {
  public static final double MIN_MILLIS = 1000;
  private static final double APART_SECONDS = 300;

  /**
   * Returns the series in which messages wait. The planned time of a load test contains all others.
   */
  static List<SeriesName> stagesIn(Recording run) {
    if (run.has(SeriesName.PLANNED)) {
      return List.of(SeriesName.PLANNED);
    }
    return run.names().stream()
        .filter(
            name ->
                name.stage().isEmpty()
                    || name.is(Stage.TRANSIT)
                    || name.is(Stage.PREFETCH)
                    || name.is(Stage.PUBLISH)
                    || (name.is(Stage.END_TO_END) && !run.has(name.with(Stage.TRANSIT)))
                    || (name.isOfPublisher()
                        && !name.isSubset()
                        && !run.has(name.with(Stage.PUBLISH))))
        .toList();
  }

  /** Returns the stalls of one publisher or consumer, which has these stages. */
  static List<Stall> findIn(Recording run, List<SeriesName> stages) {
    List<Stall> waits = new ArrayList<>();
    for (SeriesName stage : stages) {
      List<Step> steps = run.timeline(stage).steps();
      double unusual = stage.equals(SeriesName.PLANNED) ? 0 : Timeline.unusualMillis(steps);
      steps.stream()
          .filter(step -> step.maxMillis() >= Math.max(MIN_MILLIS, unusual))
          .forEach(step -> waits.add(new Stall(stage, step.wholeWait(), step.maxMillis())));
    }
    waits.sort(Comparator.comparingDouble(each -> each.span.start()));
    List<Stall> stalls = new ArrayList<>();
    for (Stall each : waits) {
      int known = stalls.size() - 1;
      while (known >= 0 && !stalls.get(known).continuesWith(each, run)) {
        known--;
      }
      stalls.add(known >= 0 ? stalls.remove(known).join(each) : each);
    }
    return stalls;
  }

  private boolean continuesWith(Stall next, Recording run) {
    return span.overlaps(next.span) && !onlySurrounds(next, run);
  }

  /** One message can wait for days while others pass. Their stalls have causes of their own. */
  boolean onlySurrounds(Stall other, Recording run) {
    double longestThen = Math.max(other.maxMillis, run.timeline(stage).maxMillis(other.span));
    return other.span.start() > span.start() + APART_SECONDS
        && other.span.end() < span.end() - APART_SECONDS
        && longestThen < maxMillis / 10;
  }

  /** Returns whether no call ran for half of the wait. The edges of a stall are uncertain. */
  boolean isStandstill(Timeline calls) {
    double least = Math.max(maxMillis / 2, calls.maxMillis(span)) / 1e3;
    Span certain = span.widenedBy(-15 - calls.stepSeconds());
    return calls.gaps(span.end()).stream().anyMatch(gap -> gap.sharedSeconds(certain) > least);
  }

  /** Slow or failing calls do not explain why, much later, there were no calls at all. */
  boolean interrupts(Incident ofCalls, Recording run) {
    return (ofCalls.kind() == Incident.Kind.HANDLER || ofCalls.kind() == Incident.Kind.FAILURES)
        && span.start() > ofCalls.span().start() + 30
        && isStandstill(run.timeline(stage.with(Stage.HANDLER)));
  }

  private Stall join(Stall other) {
    Stall worse = maxMillis >= other.maxMillis ? this : other;
    return new Stall(worse.stage, span.including(other.span), worse.maxMillis);
  }
}
