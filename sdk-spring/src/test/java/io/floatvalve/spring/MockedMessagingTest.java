package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

final class MockedMessagingTest {
  static final class OfQueue {
    @FloatvalveListener("orders")
    void on(String text) {}
  }

  static final class OfPattern {
    @FloatvalveListener(topicPattern = "orders-.*", name = "orders")
    void on(String text) {}
  }

  @ParameterizedTest
  @ValueSource(classes = {OfQueue.class, OfPattern.class})
  void listenerBesideAMock_failsAndNamesTheBrokerInMemory(Class<?> listener) {
    new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
        .withBean(
            Messaging.class,
            () -> StubMessaging.withHealth(new AtomicReference<>(Health.Status.UP)))
        .withBean(listener)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .hasMessageContainingAll(listener.getName(), "InMemoryMessaging"));
  }
}
