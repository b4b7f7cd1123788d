package io.floatvalve.spring.internal.connection;

import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.ConfigurationPropertyState;
import org.springframework.context.annotation.Condition;
import org.springframework.context.annotation.ConditionContext;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotatedTypeMetadata;
import org.springframework.util.ClassUtils;

/**
 * The conditions that choose between the auto-configurations for RabbitMQ and for Pulsar. The first
 * case that fits applies:
 *
 * <ol>
 *   <li>If {@code floatvalve.uri} is set, its scheme decides.
 *   <li>If both Floatvalve modules are on the class path, and Spring Boot's own properties, such as
 *       {@code spring.rabbitmq.host}, are set for only one broker, that broker is chosen.
 *   <li>Otherwise both conditions match. Each auto-configuration also needs its module, so the
 *       class path decides. This is the usual case with Testcontainers.
 * </ol>
 */
public abstract class OnScheme implements Condition {
  private final String scheme;

  private OnScheme(String scheme) {
    this.scheme = scheme;
  }

  @Override
  public final boolean matches(ConditionContext context, AnnotatedTypeMetadata metadata) {
    String uri = UriProperty.resolved(context.getEnvironment());
    return uri == null
        ? schemeOfBoot(context).map(scheme::equals).orElse(true)
        : uri.strip().toLowerCase(Locale.ROOT).startsWith(scheme);
  }

  private static Optional<String> schemeOfBoot(ConditionContext context) {
    boolean rabbit = hasProperties(context.getEnvironment(), SpringRabbitConnection.PREFIX);
    boolean pulsar = hasProperties(context.getEnvironment(), SpringPulsarConnection.PREFIX);
    return rabbit != pulsar && hasBothModules(context.getClassLoader())
        ? Optional.of(rabbit ? "amqp" : "pulsar")
        : Optional.empty();
  }

  public static boolean hasBothModules(@Nullable ClassLoader loader) {
    return ClassUtils.isPresent("io.floatvalve.rabbitmq.RabbitMessaging", loader)
        && ClassUtils.isPresent("io.floatvalve.pulsar.PulsarMessaging", loader);
  }

  public static boolean hasProperties(Environment environment, String prefix) {
    for (var source : ConfigurationPropertySources.get(environment)) {
      if (source.containsDescendantOf(ConfigurationPropertyName.of(prefix))
          == ConfigurationPropertyState.PRESENT) {
        return true;
      }
    }
    return false;
  }

  public static final class Amqp extends OnScheme {
    Amqp() {
      super("amqp");
    }
  }

  public static final class Pulsar extends OnScheme {
    Pulsar() {
      super("pulsar");
    }
  }
}
