package io.floatvalve.internal;

import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.metrics.MetricList;
import java.time.Duration;
import java.util.Map;
import java.util.Set;

/** A part of a {@code Messaging} that another module adds, such as an outbox. */
public interface Extension {
  /** Does not block. */
  Explanation explain();

  /** Returns the codes for a latency log, by the name of their publisher. Does not block. */
  Map<String, Set<String>> findingCodes();

  /** Does not block. */
  void addMetrics(MetricList list);

  /**
   * Called after the handlers have returned, and before the publishers close. Returns false if work
   * is left.
   */
  boolean closeWithin(Duration timeout);

  /** For a broker in memory: lets work that has failed be tried again at once. */
  void skipDelays();

  /** For a broker in memory: returns whether no work is due. */
  boolean isIdle();

  /** For a broker in memory: forgets all work. */
  void reset();
}
