package io.floatvalve.compatibility;

import io.floatvalve.Messaging;
import java.util.Map;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;

/**
 * A Spring Boot application with a switched listener that always fails, and names no queue for dead
 * letters. Spring cannot convert an {@link Orders#message}, because it takes the content encoding
 * for a charset.
 */
final class SwitchedListener implements AutoCloseable {
  /** The default of {@code max-attempts}. */
  static final int ATTEMPTS = 5;

  private final AnnotationConfigApplicationContext context =
      new AnnotationConfigApplicationContext();
  private final String queue;

  @EnableAutoConfiguration
  static final class Billing {
    @SuppressWarnings("DoNotCallSuggester") // Spring is meant to call it
    @RabbitListener(queues = "${queue}")
    void bill(String order) {
      throw new IllegalStateException(BeforeUpgrade.REASON);
    }
  }

  SwitchedListener(String uri, String queue) {
    this.queue = queue;
    Map<String, Object> properties =
        Map.of(
            "queue",
            queue,
            "spring.rabbitmq.addresses",
            uri,
            "floatvalve.rabbit-listeners",
            "true",
            "floatvalve.defaults.consumer.retry-delays",
            "10ms");
    context
        .getEnvironment()
        .getPropertySources()
        .addFirst(new MapPropertySource("own", properties));
    context.register(Billing.class);
    context.refresh();
  }

  void awaitDeadLetters(int count) throws InterruptedException {
    new Orders(context.getBean(Messaging.class), queue).awaitResults("dead_lettered", count);
  }

  @Override
  public void close() {
    context.close();
  }
}
