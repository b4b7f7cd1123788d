package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class LatencyLogStarterTest {
  private static final String PREFIX = "floatvalve.latency-log.";

  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withBean(Messaging.class, InMemoryMessaging::create);

  @TempDir Path folder;

  @Test
  void oneProperty_logsUntilTheShutdown() throws IOException {
    application
        .withPropertyValues(PREFIX + "folder=" + folder)
        .run(
            context ->
                context.getBean(Messaging.class).publisher("orders").open().publish(new byte[1]));

    try (var files = Files.list(folder)) {
      assertThat(files.findFirst().orElseThrow()).content().contains("Tag=orders.publish,");
    }
  }

  @Test
  void emptyFolder_switchesTheLogOff() {
    application
        .withPropertyValues(PREFIX + "folder=", PREFIX + "max-size=1B")
        .run(context -> assertThat(context).hasNotFailed());
  }

  @ParameterizedTest
  @CsvSource({"max-size=1KB, was 1024", "interval=2h, was 2 h", "max-sice=1GB, max-sice"})
  void wrongProperty_stopsTheStart(String property, String text) {
    application
        .withPropertyValues(PREFIX + "folder=" + folder, PREFIX + property)
        .run(context -> assertThat(context).getFailure().hasStackTraceContaining(text));
  }

  @Test
  void settingWithoutAFolder_stopsTheStart() {
    application
        .withPropertyValues(PREFIX + "max-size=1GB")
        .run(
            context -> assertThat(context).getFailure().hasStackTraceContaining(PREFIX + "folder"));
  }
}
