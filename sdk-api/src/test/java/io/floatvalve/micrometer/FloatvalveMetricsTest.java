package io.floatvalve.micrometer;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

final class FloatvalveMetricsTest {
  private static final Metric SENT =
      new Metric("a.messages", Metric.Type.COUNTER, Map.of("publisher", "orders"), 5);
  private static final Metric QUEUED =
      new Metric("a.queued", Metric.Type.GAUGE, Map.of("publisher", "orders"), 3);

  private final AtomicReference<List<Metric>> metrics = new AtomicReference<>(List.of());
  private final Messaging messaging =
      (Messaging)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {Messaging.class},
              (proxy, method, arguments) -> metrics.get());

  @Test
  void metrics_haveTheirNamesTagsAndValues() {
    var registry = new SimpleMeterRegistry();
    metrics.set(List.of(SENT, QUEUED));

    try (var binder = new FloatvalveMetrics(messaging)) {
      binder.bindTo(registry);

      assertThat(registry.get("a.messages").tag("publisher", "orders").functionCounter().count())
          .isEqualTo(5);
      assertThat(registry.get("a.queued").gauge().value()).isEqualTo(3);
    }
  }

  @Test
  void metrics_areAddedAndRemovedWithTheirPublishers() {
    var registry = new SimpleMeterRegistry();
    metrics.set(List.of(SENT));

    try (var binder = new FloatvalveMetrics(messaging)) {
      binder.bindTo(registry);
      metrics.set(List.of(QUEUED));
      binder.bindTo(registry);
    }

    assertThat(registry.getMeters())
        .extracting(m -> m.getId().getName())
        .containsExactly("a.queued");
  }
}
