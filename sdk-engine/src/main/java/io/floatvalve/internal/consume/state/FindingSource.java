package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.health.Finding;
import java.util.List;

/** A part of a consumer that notices problems itself, for {@code health()}. */
public interface FindingSource {
  /** Returns the current problems. Caller must not hold the consumer's lock. */
  List<Finding> findings(long now);
}
