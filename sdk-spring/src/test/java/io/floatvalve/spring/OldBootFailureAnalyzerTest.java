package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.floatvalve.spring.internal.connection.BootBeans;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class OldBootFailureAnalyzerTest {
  private final LinkageError missingMethod =
      catchThrowableOfType(LinkageError.class, () -> BootBeans.call(new Object(), "getSslBundle"));

  @ParameterizedTest
  @ValueSource(strings = {"2.7.18", "3.0.13", "3.1.12"})
  void olderSpringBoot_isNamedWithTheSupportedVersions(String version) {
    assertThat(OldBootFailureAnalyzer.explain(version, missingMethod).getDescription())
        .contains("Spring Boot 3.2 to 4.2", version);
  }

  @ParameterizedTest
  @ValueSource(strings = {"3.2.0", "3.5.0", "3.10.1", "4.2.0"})
  void newerSpringBoot_isNotNamedAsTheCause(String version) {
    assertThat(OldBootFailureAnalyzer.explain(version, missingMethod)).isNull();
  }

  @Test
  void failureOfAnotherLibrary_isLeftToSpringBoot() {
    LinkageError other = new NoClassDefFoundError("org/example/Driver");
    other.setStackTrace(new StackTraceElement[0]);

    assertThat(OldBootFailureAnalyzer.explain("3.1.12", other)).isNull();
  }
}
