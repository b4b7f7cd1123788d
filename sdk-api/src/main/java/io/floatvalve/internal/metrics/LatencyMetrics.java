package io.floatvalve.internal.metrics;

import io.floatvalve.Latency;
import io.floatvalve.internal.latency.Distribution;
import io.floatvalve.internal.latency.LatencyView;
import java.util.List;
import java.util.Locale;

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
      Distribution latencies = recent.distribution(stage);
      for (String percentile : PERCENTILES) {
        double seconds =
            latencies.count() == 0
                ? Double.NaN
                : latencies.nanosAt(Double.parseDouble(percentile)) / NANOS_PER_SECOND;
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
      addCounters(list, name, word(stage), all.distribution(stage));
    }
  }

  private void addCounters(MetricList list, String name, String stage, Distribution latencies) {
    // Not "bucket": Prometheus reserves that suffix for the histograms of its own client.
    String buckets = prefix + "buckets";
    for (String bound : BOUNDS) {
      list.counter(buckets, countUpTo(latencies, bound), role, name, "stage", stage, "le", bound);
    }
    long count = latencies.count();
    list.counter(buckets, count, role, name, "stage", stage, "le", "+Inf");
    list.counter(prefix + "count", count, role, name, "stage", stage);
    list.counter(
        prefix + "sum.seconds",
        latencies.sumNanos() / NANOS_PER_SECOND,
        role,
        name,
        "stage",
        stage);
  }

  private static long countUpTo(Distribution latencies, String seconds) {
    return latencies.countUpTo(Math.round(Double.parseDouble(seconds) * NANOS_PER_SECOND));
  }

  private static String word(Latency.Stage stage) {
    return stage.name().toLowerCase(Locale.ROOT);
  }
}
