package io.floatvalve.testkit;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import java.util.List;

/** Reads metrics and findings as an application does. */
public final class Readings {
  private Readings() {}

  /**
   * Returns the sum of the metrics with this name. Fails if there is none.
   *
   * @param name the name without {@code floatvalve.}, such as {@code consumer.messages}
   * @param tagValues values that must all be among the tags, such as {@code acknowledged}
   */
  public static double metric(Messaging messaging, String name, String... tagValues) {
    return messaging.metrics().stream()
        .filter(each -> each.name().equals("floatvalve." + name))
        .filter(each -> each.tags().values().containsAll(List.of(tagValues)))
        .mapToDouble(Metric::value)
        .reduce(Double::sum)
        .orElseThrow(() -> new AssertionError("no metric " + name + " " + List.of(tagValues)));
  }

  /** Like {@link #metric}, for whole numbers. */
  public static long count(Messaging messaging, String name, String... tagValues) {
    return Math.round(metric(messaging, name, tagValues));
  }

  /** Returns the codes of the current findings. */
  public static List<String> findings(Messaging messaging) {
    return messaging.health().findings().stream().map(Health.Finding::code).toList();
  }
}
