package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.CapturedLog;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class UnusedConcurrencyTest {
  @Test
  void orderedConsumer_isWarnedOfItsOwnConcurrency_butNotOfADefault() {
    try (CapturedLog log = CapturedLog.start()) {
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withBean(InMemoryMessaging.class, InMemoryMessaging::create)
          .withPropertyValues(
              "floatvalve.fail-on-unused-properties=false",
              "floatvalve.defaults.consumer.concurrency=8",
              "floatvalve.consumers.own.concurrency=4")
          .run(
              context -> {
                for (String queue : List.of("own", "usual")) {
                  context.getBean(Messaging.class).consumer(queue).ordered().start(delivery -> {});
                }
              });

      assertThat(log.text())
          .contains("'own': concurrency(4)")
          .doesNotContain("'usual': concurrency");
    }
  }
}
