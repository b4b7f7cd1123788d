package io.floatvalve.cli;

import io.floatvalve.cli.Timeline.Step;
import java.util.ArrayList;
import java.util.List;

/**
 * A time in which the slowest messages took at least a second, and ten times as long as usual.
 *
 * @param span contains the whole wait of these messages
 */
record Stall(Span span, double maxMillis) {
  static final double MIN_MILLIS = 1000;
  private static final double FACTOR = 10;

  static List<Stall> findIn(Timeline timeline) {
    List<Step> steps = timeline.steps();
    // The lower quartile is still usual if a report is cut closely around an incident.
    double usual =
        steps.stream()
            .mapToDouble(Step::maxMillis)
            .sorted()
            .skip(steps.size() / 4)
            .findFirst()
            .orElse(0);
    List<Stall> stalls = new ArrayList<>();
    for (Step step : steps) {
      if (step.maxMillis() >= Math.max(MIN_MILLIS, FACTOR * usual)) {
        Stall stall = new Stall(step.wholeWait(), step.maxMillis());
        while (!stalls.isEmpty() && stalls.get(stalls.size() - 1).span.overlaps(stall.span)) {
          stall = stall.join(stalls.remove(stalls.size() - 1));
        }
        stalls.add(stall);
      }
    }
    return stalls;
  }

  private Stall join(Stall other) {
    return new Stall(span.including(other.span), Math.max(maxMillis, other.maxMillis));
  }
}
