package io.floatvalve.internal.metrics;

import io.floatvalve.Metric;
import java.util.List;

/** Lets a binder find out which metrics exist, although nobody may ever read them. */
public interface MetricPreview {
  /**
   * Like {@code Messaging.metrics()}, but does not start requests to the broker's API. So the
   * health and the broker's numbers can be incomplete.
   */
  List<Metric> previewMetrics();
}
