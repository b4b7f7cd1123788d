package shop;

import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

/** Starts a service with snake-case JSON. */
final class Applications {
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
}
