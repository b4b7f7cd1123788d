package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.test.InMemoryMessaging;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.micrometer.metrics.autoconfigure.MetricsAutoConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class MetricsConfigurationTest {
  @Test
  void twoMessagingBeans_areBothCounted() {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveActuatorAutoConfiguration.class))
        .withBean("first", Messaging.class, () -> thatHasSent(10))
        .withBean("second", Messaging.class, () -> thatHasSent(5))
        .run(
            context -> {
              var registry = new SimpleMeterRegistry();
              context.getBean(FloatvalveMetrics.class).bindTo(registry);

              assertThat(registry.get("sent").functionCounter().count()).isEqualTo(15);
            });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void latencyBuckets_canBeSwitchedOff(boolean buckets) {
    InMemoryMessaging messaging = InMemoryMessaging.create();
    messaging.consumer("orders").start(delivery -> {});
    messaging.publisher("orders").open().publish(new byte[1]);
    messaging.awaitIdle();
    new ApplicationContextRunner()
        .withConfiguration(
            AutoConfigurations.of(
                FloatvalveActuatorAutoConfiguration.class, MetricsAutoConfiguration.class))
        .withBean(Messaging.class, () -> messaging)
        .withBean(SimpleMeterRegistry.class, SimpleMeterRegistry::new)
        .withPropertyValues("floatvalve.metrics.latency-buckets=" + buckets)
        .run(
            context -> {
              var names =
                  context.getBean(SimpleMeterRegistry.class).getMeters().stream()
                      .map(each -> each.getId().getName())
                      .toList();
              assertThat(names).contains("floatvalve.consumer.latency.seconds");
              assertThat(names.stream().filter(each -> each.endsWith(".buckets")).distinct())
                  .hasSize(buckets ? 2 : 0);
            });
  }

  private static Messaging thatHasSent(int count) {
    return (Messaging)
        Proxy.newProxyInstance(
            Messaging.class.getClassLoader(),
            new Class<?>[] {Messaging.class},
            (proxy, method, arguments) ->
                switch (method.getName()) {
                  case "metrics" ->
                      List.of(new Metric("sent", Metric.Type.COUNTER, Map.of(), count));
                  case "hashCode" -> count;
                  case "equals" -> proxy == arguments[0];
                  default -> method.getReturnType() == boolean.class ? true : null;
                });
  }
}
