package io.floatvalve.micrometer;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.internal.metrics.MetricList;
import io.floatvalve.internal.metrics.MetricList.Series;
import io.floatvalve.internal.metrics.MetricPreview;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** The metrics of several {@link Messaging} objects as one set, whose counters never fall. */
final class CombinedMetrics {
  /** A scrape reads hundreds of meters in a row, and this must not cause hundreds of readings. */
  private static final long MAX_AGE_NANOS = TimeUnit.SECONDS.toNanos(1);

  // Buckets from two readings give wrong percentiles. So a reading lasts longer during a scrape.
  private static final long MAX_AGE_IN_SCRAPE_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long SCRAPE_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  // Guarded by the lock of this object.
  private final IdentityHashMap<Messaging, Map<Series, Metric>> readings = new IdentityHashMap<>();
  private final Map<Series, Double> endedCounts = new HashMap<>();
  private Map<Series, Metric> combined = Map.of();
  private long readNanos;
  private boolean isPreview;
  private long usedNanos = System.nanoTime() - MAX_AGE_NANOS;

  /**
   * Returns the metrics of these sources and of earlier ones. A source is dropped when it has no
   * metrics, so that a closed one is not kept in memory. Its binder includes it again.
   */
  synchronized Map<Series, Metric> include(List<Messaging> sources) {
    boolean added = false;
    for (Messaging each : sources) {
      if (!readings.containsKey(each) && !metricsOf(each, /* preview= */ true).isEmpty()) {
        readings.put(each, Map.of());
        added = true;
      }
    }
    if (added || !isInScrape() || isOld()) {
      read(/* preview= */ true);
    }
    return combined;
  }

  synchronized double value(Series key) {
    if (isOld() || (isPreview && !isInScrape())) {
      read(/* preview= */ false);
    }
    usedNanos = System.nanoTime();
    Metric metric = combined.get(key);
    return metric == null
        ? endedCounts.getOrDefault(key, Double.NaN)
        : metric.value() + endedCounts.getOrDefault(key, 0.0);
  }

  /** Forgets the counts of all series that have no meter. */
  synchronized void retain(Set<Series> keys) {
    endedCounts.keySet().retainAll(keys);
  }

  private boolean isInScrape() {
    return System.nanoTime() - usedNanos < SCRAPE_GAP_NANOS;
  }

  private boolean isOld() {
    return System.nanoTime() - readNanos > (isInScrape() ? MAX_AGE_IN_SCRAPE_NANOS : MAX_AGE_NANOS);
  }

  /** A registry that nobody reads must cause no requests to the broker's API. */
  private static List<Metric> metricsOf(Messaging source, boolean preview) {
    return preview && source instanceof MetricPreview own ? own.previewMetrics() : source.metrics();
  }

  private void read(boolean preview) {
    MetricList all = new MetricList();
    readings.replaceAll(
        (source, before) -> {
          Map<Series, Metric> now = byKey(metricsOf(source, preview));
          keepEndedCounts(before, now);
          now.values().forEach(all::add);
          return now;
        });
    readings.values().removeIf(Map::isEmpty);
    combined = byKey(all.toList());
    readNanos = System.nanoTime();
    isPreview = preview;
  }

  private void keepEndedCounts(Map<Series, Metric> before, Map<Series, Metric> now) {
    before.forEach(
        (key, old) -> {
          Metric next = now.get(key);
          if (old.type() == Metric.Type.COUNTER && (next == null || next.value() < old.value())) {
            endedCounts.merge(key, old.value(), Double::sum);
          }
        });
  }

  private static Map<Series, Metric> byKey(List<Metric> metrics) {
    Map<Series, Metric> map = new HashMap<>();
    metrics.forEach(each -> map.put(Series.of(each), each));
    return map;
  }
}
