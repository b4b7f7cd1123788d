package io.floatvalve.internal.metrics;

import io.floatvalve.Health;
import io.floatvalve.Metric;
import java.util.List;
import java.util.Locale;

/** Turns a {@link Health} into gauges. */
public final class HealthMetrics {
  private HealthMetrics() {}

  /** Each status has its own series, so that a sum counts the processes with this status. */
  public static List<Metric> of(Health health) {
    MetricList list = new MetricList();
    for (Health.Status each : Health.Status.values()) {
      String status = each.name().toLowerCase(Locale.ROOT);
      list.gauge("floatvalve.health.status", each == health.status() ? 1 : 0, "status", status);
    }
    for (Health.Finding each : health.findings()) {
      list.gauge("floatvalve.health.finding", 1, "code", each.code(), "source", each.source());
    }
    return list.toList();
  }
}
