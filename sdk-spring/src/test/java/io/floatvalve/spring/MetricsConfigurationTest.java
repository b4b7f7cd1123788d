package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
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
