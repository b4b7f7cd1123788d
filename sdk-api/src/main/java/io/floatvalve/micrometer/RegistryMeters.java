package io.floatvalve.micrometer;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.internal.metrics.MetricList.Series;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.WeakHashMap;

/**
 * Floatvalve's meters in one registry. All binders share them, because a registry ignores a second
 * meter with the same name and tags.
 */
final class RegistryMeters {
  // The values are weak because they refer to their keys. Binders and meters keep them alive.
  private static final Map<MeterRegistry, WeakReference<RegistryMeters>> ALL = new WeakHashMap<>();

  private final MeterRegistry registry;
  private final CombinedMetrics values = new CombinedMetrics();
  private final Map<Series, Meter> meters = new HashMap<>(); // guarded by this

  private RegistryMeters(MeterRegistry registry) {
    this.registry = registry;
  }

  static synchronized RegistryMeters of(MeterRegistry registry) {
    WeakReference<RegistryMeters> known = ALL.get(registry);
    RegistryMeters meters = known == null ? null : known.get();
    if (meters == null) {
      meters = new RegistryMeters(registry);
      ALL.put(registry, new WeakReference<>(meters));
    }
    return meters;
  }

  /** Registers the meters of new publishers and consumers, and removes those of closed ones. */
  synchronized void refresh(List<Messaging> sources) {
    Map<Series, Metric> current = values.include(sources);
    for (Series key : List.copyOf(meters.keySet())) {
      if (!current.containsKey(key)) {
        registry.remove(Objects.requireNonNull(meters.remove(key)));
      }
    }
    values.retain(current.keySet());
    // The application may have cleared the registry.
    Set<Meter> registered = new HashSet<>(registry.getMeters());
    current.forEach(
        (key, metric) -> {
          if (!registered.contains(meters.get(key))) {
            meters.put(key, register(key, metric.type()));
          }
        });
  }

  private Meter register(Series key, Metric.Type type) {
    List<Tag> tags =
        key.tags().entrySet().stream().map(tag -> Tag.of(tag.getKey(), tag.getValue())).toList();
    String help = Descriptions.of(key.name());
    return type == Metric.Type.COUNTER
        ? FunctionCounter.builder(key.name(), this, unused -> values.value(key))
            .description(help)
            .tags(tags)
            .register(registry)
        : Gauge.builder(key.name(), this, unused -> values.value(key))
            .description(help)
            .tags(tags)
            .register(registry);
  }
}
