package io.floatvalve.internal.metrics;

import io.floatvalve.Metric;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Collects metrics. If several publishers or consumers have the same name, the list contains the
 * sum of their values. For gauges that are times, ratios or numbers of the broker, it contains the
 * largest value instead.
 */
public final class MetricList {
  // All consumers of a queue see the same messages, so these two must not be added.
  public static final String BACKLOG = "floatvalve.consumer.backlog";
  public static final String DEAD_LETTERS = "floatvalve.consumer.dead.letters";

  /** Identifies a time series. */
  public record Series(String name, Map<String, String> tags) {
    public static Series of(Metric metric) {
      return new Series(metric.name(), metric.tags());
    }
  }

  /**
   * Counters are multiples of this, about a millionth, so their sum is exact in any order. A sum
   * that falls by a rounding error would look like a restart.
   */
  private static final double STEP = 0x1p-20;

  private final Map<Series, Metric> all = new LinkedHashMap<>();

  /** Adds a counter to the list. {@code tags} contains names and values alternately. */
  public void counter(String name, Number value, String... tags) {
    add(Metric.Type.COUNTER, name, Math.rint(value.doubleValue() / STEP) * STEP, tags);
  }

  /** Adds a gauge to the list. {@code tags} contains names and values alternately. */
  public void gauge(String name, Number value, String... tags) {
    add(Metric.Type.GAUGE, name, value.doubleValue(), tags);
  }

  private void add(Metric.Type type, String name, double value, String... tags) {
    add(new Metric(name, type, byName(tags), value));
  }

  /**
   * One reading has about a hundred metrics for each consumer, so this builds no other map first.
   */
  private static Map<String, String> byName(String... tags) {
    return switch (tags.length) {
      case 0 -> Map.of();
      case 2 -> Map.of(tags[0], tags[1]);
      case 4 -> Map.of(tags[0], tags[1], tags[2], tags[3]);
      case 6 -> Map.of(tags[0], tags[1], tags[2], tags[3], tags[4], tags[5]);
      default -> throw new IllegalArgumentException("a metric can have up to three tags");
    };
  }

  public void add(Metric metric) {
    all.merge(Series.of(metric), metric, MetricList::merged);
  }

  private static Metric merged(Metric a, Metric b) {
    if (Double.isNaN(a.value())
        || Double.isNaN(b.value())) { // such as a percentile without messages
      return Double.isNaN(a.value()) ? b : a;
    }
    boolean largest =
        a.type() == Metric.Type.GAUGE
            && (a.name().endsWith(".seconds")
                || a.name().endsWith(".ratio")
                || a.name().equals(BACKLOG)
                || a.name().equals(DEAD_LETTERS));
    double value = largest ? Math.max(a.value(), b.value()) : a.value() + b.value();
    return new Metric(a.name(), a.type(), a.tags(), value);
  }

  public List<Metric> toList() {
    return new ArrayList<>(all.values());
  }
}
