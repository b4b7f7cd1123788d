package io.floatvalve.spring;

import java.util.Optional;
import org.slf4j.LoggerFactory;
import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;

/**
 * Says at startup that Spring Boot is too old. It does not fail the start, because an application
 * that needs little of the starter does run there.
 */
final class OldBootWarning
    implements ApplicationContextInitializer<ConfigurableApplicationContext> {
  @Override
  public void initialize(ConfigurableApplicationContext context) {
    describe(String.valueOf(SpringBootVersion.getVersion()))
        .ifPresent(LoggerFactory.getLogger(OldBootWarning.class)::warn);
  }

  static Optional<String> describe(String bootVersion) {
    return Optional.of(bootVersion)
        .filter(each -> each.matches("(2|3\\.[01])\\..*"))
        .map(
            "Floatvalve's starter supports Spring Boot 3.2 to 4.2, but this application uses %s."
                ::formatted);
  }
}
