package io.floatvalve.internal.consume;

import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.rate.Usage;

/** Reads the current numbers of a consumer, for metrics. */
public interface ConsumerReader {
  String name();

  ConsumerStatus status();

  Usage usage();

  LatencySnapshot latency();
}
