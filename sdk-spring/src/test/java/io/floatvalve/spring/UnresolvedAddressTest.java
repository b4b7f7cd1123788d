package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.test.InMemoryMessaging;
import org.assertj.core.util.Throwables;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class UnresolvedAddressTest {
  private static ApplicationContextRunner application(String uri) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
        .withPropertyValues("floatvalve.uri=" + uri);
  }

  @ParameterizedTest
  @ValueSource(strings = {"${NO_BROKER}", "amqp://${NO_HOST}", "pulsar://${NO_HOST}"})
  void testInMemory_starts(String uri) {
    application(uri)
        .withBean(InMemoryMessaging.class, InMemoryMessaging::create)
        .run(context -> assertThat(context).hasSingleBean(Messaging.class));
  }

  @ParameterizedTest
  @CsvSource({"${NO_BROKER}, ${NO_BROKER}", "amqp://user:s3cret@${NO_HOST}, ${...}"})
  void service_failsWithTheCause_andWithoutThePassword(String uri, String shown) {
    application(uri)
        .run(
            context ->
                assertThat(Throwables.getStackTrace(context.getStartupFailure()))
                    .contains(shown + " without a value")
                    .doesNotContain("s3cret"));
  }

  @Test
  void virtualHostWithoutAValue_failsOnlyWhereItIsNeeded() {
    var service =
        application("amqp://127.0.0.1:1").withPropertyValues("floatvalve.virtual-host=${NO_VHOST}");

    service.run(
        context ->
            assertThat(context)
                .getFailure()
                .hasStackTraceContaining("Could not resolve placeholder 'NO_VHOST'"));
    service
        .withBean(InMemoryMessaging.class, InMemoryMessaging::create)
        .run(context -> assertThat(context).hasSingleBean(Messaging.class));
  }
}
