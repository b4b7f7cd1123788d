package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.micrometer.core.instrument.MeterRegistry;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.event.EventListener;

/**
 * Starts and stops an application that consumes the queue {@code in} and publishes to the queue
 * {@code out}.
 */
@NeedsRabbit
final class RunningApplicationTest {
  private static final RabbitNode BROKER = RabbitNode.available() ? RabbitNode.shared() : null;

  @Configuration(proxyBeanMethods = false)
  @EnableAutoConfiguration
  static class Application implements SmartInitializingSingleton {
    final List<String> log = new CopyOnWriteArrayList<>();
    final List<Event> events = new CopyOnWriteArrayList<>();
    final CountDownLatch handlerStarted = new CountDownLatch(1);
    final CountDownLatch handlerMayFinish = new CountDownLatch(1);

    @Bean
    Publisher<String> out(Messaging messaging) {
      return messaging.publisher("out", Codec.text()).open();
    }

    @Bean
    MessageConsumer in(Messaging messaging, Publisher<String> out) {
      return messaging
          .consumer("in", Codec.text())
          .start(
              delivery -> {
                log.add("handle");
                handlerStarted.countDown();
                handlerMayFinish.await();
                out.publish(delivery.value());
              });
    }

    /** Checks that the consumer has not started before all beans exist. */
    @Override
    public void afterSingletonsInstantiated() {
      try {
        assertThat(handlerStarted.await(300, TimeUnit.MILLISECONDS)).isFalse();
      } catch (InterruptedException e) {
        throw new IllegalStateException(e);
      }
      log.add("ready");
    }

    @EventListener
    void recordEvent(Event event) {
      events.add(event);
    }
  }

  private static ConfigurableApplicationContext start(String... properties) {
    return new SpringApplicationBuilder(Application.class)
        .web(WebApplicationType.NONE)
        .properties(properties)
        .properties(
            "floatvalve.uri=" + BROKER.uri(),
            "spring.main.lazy-initialization=true",
            "spring.docker.compose.enabled=false")
        .run();
  }

  @BeforeEach
  void publishOneMessage() {
    try (var messaging = RabbitMessaging.create(BROKER.uri())) {
      for (String queue : List.of("in", "out")) {
        messaging.declare(queue);
        try (var old = messaging.consumer(queue).pull()) {
          for (var each = poll(old); each != null; each = poll(old)) {
            each.ack();
          }
        }
      }
      messaging.publisher("in", Codec.text()).open().publish("order");
    }
  }

  private static io.floatvalve.Delivery<byte[]> poll(io.floatvalve.PullConsumer<byte[]> queue) {
    try {
      return queue.poll(java.time.Duration.ofMillis(200));
    } catch (InterruptedException e) {
      throw new IllegalStateException(e);
    }
  }

  @Test
  void consumersStartLast_andRunningHandlersFinishAtShutdown() throws Exception {
    var context = start();
    var application = context.getBean(Application.class);
    application.handlerStarted.await();
    assertThat(application.log).containsExactly("ready", "handle");
    eventually()
        .until(
            () ->
                context.getBean(MeterRegistry.class).find("floatvalve.consumer.messages").meter()
                    != null);

    Thread shutdown = new Thread(context::close);
    shutdown.start();
    eventually()
        .until(() -> !context.getBean(MessagingLifecycle.class).isRunning() || context.isClosed());
    application.handlerMayFinish.countDown();
    shutdown.join();

    try (var messaging = RabbitMessaging.create(BROKER.uri());
        var out = messaging.consumer("out", Codec.text()).pull();
        var in = messaging.consumer("in").pull()) {
      assertThat(out.poll(ofSeconds(10)).value()).isEqualTo("order");
      assertThat(poll(in)).isNull();
    }
  }

  /**
   * The handler never finishes. With its default timeout, the consumer would wait for 30 seconds.
   */
  @Test
  void closeTimeout_limitsTheWholeShutdown() throws Exception {
    var context = start("floatvalve.close-timeout=1s");
    var application = context.getBean(Application.class);
    application.handlerStarted.await();

    assertTimeoutPreemptively(ofSeconds(20), context::close);

    application.handlerMayFinish.countDown();
  }

  @Test
  void events_arePublishedAsSpringEvents() throws Exception {
    var context = start();
    var application = context.getBean(Application.class);
    application.handlerStarted.await();
    application.handlerMayFinish.countDown();
    try {
      BROKER.ctl("close_all_connections", "test");

      eventually().until(() -> !application.events.isEmpty());
      assertThat(application.events).extracting(Event::type).contains(Event.Type.CONNECTION_LOST);
    } finally {
      context.close();
    }
  }
}
