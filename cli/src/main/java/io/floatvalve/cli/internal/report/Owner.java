package io.floatvalve.cli.internal.report;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.incidents.Summary;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import java.util.Comparator;
import java.util.List;

/**
 * A publisher or consumer, with what decides its place on the page of a large service.
 *
 * @param shown the stage that stands for it, which also gives the number of messages and the p99
 * @param p99 in milliseconds, or its growth if there is a baseline. One that is new has not grown
 * @param incidentSeconds how long its incidents lasted, also those that are not listed
 */
record Owner(
    List<SeriesName> stages,
    SeriesName shown,
    long messages,
    double p99,
    double incidentSeconds,
    List<Summary.Compared> instances) {
  private static final Comparator<Owner> BY_TROUBLE =
      Comparator.comparingDouble(Owner::incidentSeconds).thenComparing(Owner::instancesDiffer);

  /** One that is slow all the time has no incident, but comes right after those that have. */
  static final Comparator<Owner> TROUBLED_THEN_SLOWEST =
      BY_TROUBLE.thenComparingDouble(Owner::p99).reversed();

  static final Comparator<Owner> TROUBLED_THEN_BUSIEST =
      BY_TROUBLE.thenComparingLong(Owner::messages).reversed();

  /** Some of the stages, or all, may be only in the baseline. */
  static Owner of(List<SeriesName> stages, Recording run, Recording baseline, Summary summary) {
    List<SeriesName> ofRun = stages.stream().filter(run::has).toList();
    SeriesName shown = wholeStage(ofRun.isEmpty() ? stages : ofRun);
    double p99 = run.has(shown) ? run.get(shown).millisAt(99) : 0;
    boolean isNew = !baseline.names().isEmpty() && !baseline.has(shown);
    double before = baseline.has(shown) ? baseline.get(shown).millisAt(99) : 0;
    return new Owner(
        stages,
        shown,
        run.has(shown) ? run.get(shown).count() : 0,
        isNew ? 0 : p99 - before,
        summary.incidentSeconds(shown),
        summary.instancesOf(shown));
  }

  /** A consumer has no end-to-end time if Floatvalve did not publish its messages. */
  private static SeriesName wholeStage(List<SeriesName> stages) {
    return stages.stream()
        .filter(name -> name.is(Stage.END_TO_END) || name.is(Stage.PUBLISH) || name.isWork())
        .findFirst()
        .orElse(stages.get(0));
  }

  boolean instancesDiffer() {
    return instances.stream().anyMatch(Summary.Compared::standsOut);
  }
}
