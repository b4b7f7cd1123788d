package shop;

import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.boot.context.annotation.ImportCandidates;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.util.ClassUtils;

/** Starts a service with snake-case JSON. */
final class Applications {
  static final String RABBIT = "Rabbit|RabbitListeners|Floatvalve";

  private Applications() {}

  static ConfigurableApplicationContext start(Class<?> service, String... properties) {
    return new SpringApplicationBuilder(service)
        .properties(
            "spring.main.web-application-type=none",
            "logging.level.root=warn",
            "spring.jackson.property-naming-strategy=SNAKE_CASE")
        .properties(properties)
        .run();
  }

  /** Returns those of spring-rabbit and Floatvalve, for a small application that starts quickly. */
  static Class<?>[] rabbitAutoConfigurations() {
    return autoConfigurations(RABBIT);
  }

  static Class<?>[] autoConfigurations(String names) {
    return ImportCandidates.load(AutoConfiguration.class, null).getCandidates().stream()
        .filter(each -> each.matches(".*\\.(" + names + ")AutoConfiguration"))
        .map(each -> ClassUtils.resolveClassName(each, null))
        .toArray(Class<?>[]::new);
  }
}
