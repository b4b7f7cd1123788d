package io.floatvalve.internal.metrics;

import io.floatvalve.Latency;
import io.floatvalve.internal.latency.LatencyView;
import java.util.List;
import java.util.Locale;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.HistogramIterationValue;

/** Turns latency histograms into metrics. This happens when they are read, not for each message. */
public final class LatencyMetrics {
  private static final double NANOS_PER_SECOND = 1e9;
  private static final List<String> PERCENTILES = List.of("50", "99", "99.9", "100");

  /** The upper bounds in seconds. Buckets of several versions can be added only if these stay. */
  private static final List<String> BOUNDS =
      List.of(
          "0.0005", "0.001", "0.0025", "0.005", "0.01", "0.025", "0.05", "0.1", "0.25", "0.5", "1",
          "2.5", "5", "10", "30", "60", "300");

  private final String role;
  private final String prefix;

  /** Creates the metrics of a role, which is {@code publisher} or {@code consumer}. */
  public LatencyMetrics(String role) {
    this.role = role;
    this.prefix = "floatvalve." + role + ".latency.";
  }

  /** Adds gauges. They are NaN for a stage without latencies. */
  public void addPercentiles(MetricList list, String name, LatencyView recent) {
    for (Latency.Stage stage : recent.names().keySet()) {
      Histogram histogram = recent.histogram(stage);
      for (String percentile : PERCENTILES) {
        double seconds =
            histogram.getTotalCount() == 0
                ? Double.NaN
                : histogram.getValueAtPercentile(Double.parseDouble(percentile)) / NANOS_PER_SECOND;
        list.gauge(
            prefix + "seconds",
            seconds,
            role,
            name,
            "stage",
            word(stage),
            "percentile",
            percentile);
      }
    }
  }

  /** Adds the buckets, the count and the sum of each stage. */
  public void addCounters(MetricList list, String name, LatencyView all) {
    for (Latency.Stage stage : all.names().keySet()) {
      addCounters(list, name, word(stage), all.histogram(stage));
    }
  }

  private void addCounters(MetricList list, String name, String stage, Histogram histogram) {
    // Not "bucket": Prometheus reserves that suffix for the histograms of its own client.
    String buckets = prefix + "buckets";
    for (String bound : BOUNDS) {
      list.counter(buckets, countUpTo(histogram, bound), role, name, "stage", stage, "le", bound);
    }
    long count = histogram.getTotalCount();
    list.counter(buckets, count, role, name, "stage", stage, "le", "+Inf");
    list.counter(prefix + "count", count, role, name, "stage", stage);
    list.counter(prefix + "sum.seconds", sumSeconds(histogram), role, name, "stage", stage);
  }

  private static long countUpTo(Histogram histogram, String seconds) {
    long nanos = Math.round(Double.parseDouble(seconds) * NANOS_PER_SECOND);
    return nanos >= histogram.getMaxValue()
        ? histogram.getTotalCount()
        : histogram.getCountBetweenValues(0, nanos);
  }

  private static double sumSeconds(Histogram histogram) {
    double nanos = 0;
    for (HistogramIterationValue each : histogram.recordedValues()) {
      nanos +=
          (double) histogram.medianEquivalentValue(each.getValueIteratedTo())
              * each.getCountAtValueIteratedTo();
    }
    return nanos / NANOS_PER_SECOND;
  }

  private static String word(Latency.Stage stage) {
    return stage.name().toLowerCase(Locale.ROOT);
  }
}
