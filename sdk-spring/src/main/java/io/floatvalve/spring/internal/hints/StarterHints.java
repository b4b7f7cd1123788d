package io.floatvalve.spring.internal.hints;

import static org.springframework.aot.hint.MemberCategory.INVOKE_PUBLIC_CONSTRUCTORS;
import static org.springframework.aot.hint.MemberCategory.INVOKE_PUBLIC_METHODS;

import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.internal.metrics.MetricPreview;
import io.floatvalve.spring.internal.properties.ConsumerProperties;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import io.floatvalve.spring.internal.properties.LatencyLogStarter;
import io.floatvalve.spring.internal.properties.PublisherProperties;
import java.lang.reflect.RecordComponent;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.ExecutableMode;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.boot.context.properties.bind.BindableRuntimeHintsRegistrar;
import org.springframework.util.ClassUtils;

/** The hints that each application with the starter needs. */
final class StarterHints implements RuntimeHintsRegistrar {
  private static final String BOOT_3_HEALTH = "org.springframework.boot.actuate.health.";

  /** The starter looks for these by name. Without a hint, it would take them for absent. */
  private static final List<String> OPTIONAL_TYPES =
      List.of(
          "com.fasterxml.jackson.databind.ObjectMapper",
          "io.floatvalve.jdbc.Outbox",
          "io.floatvalve.micrometer.ObservationInterceptor",
          "io.floatvalve.opentelemetry.TracingInterceptor",
          "io.floatvalve.pulsar.PulsarMessaging",
          "io.floatvalve.rabbitmq.RabbitMessaging",
          "io.micrometer.tracing.Tracer",
          "io.micrometer.tracing.otel.bridge.OtelTracer",
          "io.micrometer.tracing.propagation.Propagator",
          "jakarta.persistence.EntityManagerFactory",
          "jakarta.validation.Validator",
          "javax.sql.DataSource",
          "org.springframework.amqp.support.converter.MessageConverter",
          "tools.jackson.databind.json.JsonMapper");

  /** The inbox calls their method {@code getDataSource} by its name. */
  private static final List<String> TRANSACTION_MANAGERS =
      List.of(
          "org.springframework.jdbc.datasource.DataSourceTransactionManager",
          "org.springframework.orm.jpa.JpaTransactionManager");

  @Override
  public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
    OPTIONAL_TYPES.forEach(each -> hints.reflection().registerTypeIfPresent(loader, each));
    for (String each : TRANSACTION_MANAGERS) {
      hints
          .reflection()
          .registerTypeIfPresent(
              loader,
              each,
              type -> type.withMethod("getDataSource", List.of(), ExecutableMode.INVOKE));
    }
    Stream.of(
            FloatvalveProperties.class,
            ConsumerProperties.class,
            PublisherProperties.class,
            LatencyLogStarter.Settings.class)
        .forEach(each -> registerProperties(hints, each));
    JsonHints.register(hints.reflection(), Health.class, loader);
    hints.proxies().registerJdkProxy(Messaging.class, MetricPreview.class);
    hints.proxies().registerJdkProxy(Delivery.class);
    // The starter's proxies pass on hashCode and toString.
    hints.reflection().registerType(Object.class, INVOKE_PUBLIC_METHODS);
    if (ClassUtils.isPresent(BOOT_3_HEALTH + "HealthIndicator", loader)) {
      registerBoot3Health(hints);
    }
  }

  /** An image lists the components of a record only if it has all their accessors. */
  private static void registerProperties(RuntimeHints hints, Class<?> type) {
    BindableRuntimeHintsRegistrar.forTypes(type).registerHints(hints);
    for (RecordComponent each : type.getRecordComponents()) {
      hints.reflection().registerMethod(each.getAccessor(), ExecutableMode.INVOKE);
      if (each.getType().isRecord()) {
        registerProperties(hints, each.getType());
      }
    }
  }

  private static void registerBoot3Health(RuntimeHints hints) {
    TypeReference indicator = TypeReference.of(BOOT_3_HEALTH + "HealthIndicator");
    hints.proxies().registerJdkProxy(indicator);
    hints
        .reflection()
        .registerType(indicator, INVOKE_PUBLIC_METHODS)
        .registerType(
            TypeReference.of(BOOT_3_HEALTH + "Health$Builder"),
            INVOKE_PUBLIC_CONSTRUCTORS,
            INVOKE_PUBLIC_METHODS);
  }
}
