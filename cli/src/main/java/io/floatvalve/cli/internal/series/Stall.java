package io.floatvalve.cli.internal.series;

import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.ArrayList;
import java.util.List;

/**
 * A time in which the slowest messages took at least a second, and ten times as long as usual.
 *
 * @param span contains the whole wait of these messages
 */
public record Stall(Span span, double maxMillis) {
  public static final double MIN_MILLIS = 1000;

  static List<Stall> findIn(List<Step> steps) {
    double least = Math.max(MIN_MILLIS, Timeline.unusualMillis(steps));
    List<Stall> stalls = new ArrayList<>();
    for (Step step : steps) {
      if (step.maxMillis() >= least) {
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
