package io.floatvalve.cli.internal.series;

import io.floatvalve.Latency.Stage;
import io.floatvalve.cli.internal.common.Html;
import java.util.List;

/**
 * A time in which the calls of a handler, or confirms, took longer than before. It compares the
 * mean duration, because that determines the throughput. A single slow call is a {@link Stall}.
 *
 * <p>The rise must be six standard errors, so that uneven calls are no incident. If calls took 50
 * ms with a deviation of 60 ms, the mean of 100 calls must exceed 50 + 6 × 60 / √100 = 86 ms.
 */
record Slowdown(Timeline calls, Span span) {
  private static final double MIN_HANDLER_MILLIS = 50;
  private static final double MIN_CONFIRM_MILLIS = 200;
  private static final double CONFIRM_FACTOR = 3;
  private static final double STANDARD_ERRORS = 6;

  static List<Incident> findIn(Recording run, SeriesName name) {
    Timeline calls = run.timeline(name);
    boolean isHandler = name.is(Stage.HANDLER);
    // The lowest tenth is still usual if a report is cut closely around an incident.
    double usual =
        Timeline.quantile(
            calls.steps(),
            step -> calls.meanMillis(calls.before(step.span(), 5).including(step.span())),
            0.1);
    double limit = Math.max(isHandler ? MIN_HANDLER_MILLIS : MIN_CONFIRM_MILLIS, 1.4 * usual);
    return calls.timesOf(step -> calls.meanMillis(step.span()) >= limit).stream()
        .map(time -> new Slowdown(calls, time))
        .filter(
            each ->
                each.isClear()
                    && (isHandler ? !each.waitsForConfirms(run) : each.factor() >= CONFIRM_FACTOR))
        .map(each -> each.describe(name))
        .toList();
  }

  /** Returns whether a handler was clearly slower in this time, and confirms account for it. */
  static boolean followsConfirms(Recording run, SeriesName handler, Span time) {
    Slowdown slowdown = new Slowdown(run.timeline(handler), time);
    return slowdown.isClear() && slowdown.waitsForConfirms(run);
  }

  private Span before() {
    return calls.before(span, 60);
  }

  private double factor() {
    return calls.meanMillis(span) / calls.meanMillis(before());
  }

  private double riseMillis() {
    return calls.meanMillis(span) - calls.meanMillis(before());
  }

  /** The first few calls after a restart are slow in every application. */
  private boolean isClear() {
    double count = calls.count(span);
    double factor = factor();
    return span.seconds() >= 5
        && ((count >= 20 && factor >= 5) || (count >= 50 && factor >= 1.5))
        && riseMillis() >= STANDARD_ERRORS * calls.deviationMillis(before()) / Math.sqrt(count);
  }

  /** A handler that publishes is as slow as the broker's confirms. */
  private boolean waitsForConfirms(Recording run) {
    return run.names().stream()
        .filter(name -> name.is(Stage.CONFIRM))
        .anyMatch(name -> new Slowdown(run.timeline(name), span).riseMillis() >= riseMillis() / 2);
  }

  private Incident describe(SeriesName name) {
    boolean isHandler = name.is(Stage.HANDLER);
    String what =
        isHandler
            ? "The handler of %s became slower %s: a call".formatted(name.source(), span.between())
            : "The broker or the network became slower %s: a confirm for %s"
                .formatted(span.between(), name.source());
    double millis =
        Timeline.quantile(calls.steps(span), step -> calls.meanMillis(step.span()), 0.5);
    double usual =
        Timeline.quantile(calls.steps(before()), step -> calls.meanMillis(step.span()), 0.5);
    String text =
        "%s took about %s ms on average, instead of %s ms."
            .formatted(what, Html.millis(millis), Html.millis(usual));
    return new Incident(
        isHandler ? Incident.Kind.HANDLER : Incident.Kind.CONFIRMS, name, span, text);
  }
}
