package io.floatvalve.internal.health;

import io.floatvalve.internal.latency.LatencySnapshot;
import java.time.Duration;
import java.util.Optional;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramIterationValue;

/**
 * The percentiles of one latency, such as the confirm time, as the health rules use them. All are
 * zero if there are no samples.
 */
public record Timing(
    long count, Duration min, Duration p50, Duration p99, Duration max, Duration mean) {
  public static final Timing NONE =
      new Timing(0, Duration.ZERO, Duration.ZERO, Duration.ZERO, Duration.ZERO, Duration.ZERO);

  /** Returns the percentiles of a stage, or {@link #NONE} if it has no samples. */
  public static Timing of(LatencySnapshot latencies, String stage) {
    Optional<LatencySnapshot.Stage> found = latencies.stage(stage);
    if (found.isEmpty() || found.get().count() == 0) {
      return NONE;
    }
    return of(found.get().histogram());
  }

  /** Returns the percentiles of those samples of a stage that are not also in another one. */
  public static Timing without(LatencySnapshot latencies, String stage, String subset) {
    Optional<LatencySnapshot.Stage> all = latencies.stage(stage);
    Optional<LatencySnapshot.Stage> some = latencies.stage(subset);
    if (all.isEmpty() || some.isEmpty()) {
      return of(latencies, stage);
    }
    Histogram whole = all.get().histogram();
    Histogram leftOut = some.get().histogram();
    Histogram rest = new Histogram(whole);
    // The two are not read at the same instant, so Histogram.subtract could throw.
    for (HistogramIterationValue each : whole.recordedValues()) {
      long value = each.getValueIteratedTo();
      long count =
          each.getCountAtValueIteratedTo()
              - (value > leftOut.getMaxValue() ? 0 : leftOut.getCountAtValue(value));
      if (count > 0) {
        rest.recordValueWithCount(value, count);
      }
    }
    return of(rest);
  }

  private static Timing of(Histogram recorded) {
    return new Timing(
        recorded.getTotalCount(),
        Duration.ofNanos(recorded.getValueAtPercentile(0)),
        Duration.ofNanos(recorded.getValueAtPercentile(50)),
        Duration.ofNanos(recorded.getValueAtPercentile(99)),
        Duration.ofNanos(recorded.getMaxValue()),
        Duration.ofNanos((long) recorded.getMean()));
  }
}
