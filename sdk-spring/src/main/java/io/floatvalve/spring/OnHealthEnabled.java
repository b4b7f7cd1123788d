package io.floatvalve.spring;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.context.annotation.ConfigurationCondition;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.util.ClassUtils;

/**
 * Decides whether Floatvalve is part of the application's health. Unless the application has said
 * so itself, Floatvalve follows Spring Boot's switch for the health check of RabbitMQ.
 */
final class OnHealthEnabled implements ConfigurationCondition {
  @Override
  public ConfigurationPhase getConfigurationPhase() {
    return ConfigurationPhase.REGISTER_BEAN;
  }

  @Override
  public boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
    Binder binder = Binder.get(context.getEnvironment());
    return enabled(binder, "floatvalve")
        .or(
            () ->
                enabled(binder, "rabbit")
                    .filter(on -> !hasPulsar(context) && (on || !isInAGroup(binder))))
        .or(() -> enabled(binder, "defaults"))
        .orElse(true);
  }

  private static Optional<Boolean> enabled(Binder binder, String name) {
    return binder
        .bind("management.health." + name + ".enabled", Boolean.class)
        .map(Optional::of)
        .orElseGet(Optional::empty);
  }

  /** No bean exists yet that could name its broker, so the declared types must tell. */
  private static boolean hasPulsar(ConditionContext context) {
    if (!ClassUtils.isPresent(
        "io.floatvalve.pulsar.PulsarMessaging", OnHealthEnabled.class.getClassLoader())) {
      return false;
    }
    var beans = Objects.requireNonNull(context.getBeanFactory());
    return Stream.of(beans.getBeanNamesForType(Messaging.class, true, false))
        .map(name -> beans.getType(name, false))
        .anyMatch(type -> type != null && PulsarMessaging.class.isAssignableFrom(type));
  }

  /** Spring Boot does not start if a health group names a contributor that is missing. */
  private static boolean isInAGroup(Binder binder) {
    return binder
        .bind("management.endpoint.health.group", Bindable.mapOf(String.class, String.class))
        .orElseGet(Map::of)
        .values()
        .stream()
        .anyMatch(members -> members.contains("floatvalve"));
  }
}
