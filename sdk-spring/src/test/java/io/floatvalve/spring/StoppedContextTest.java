package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.ConsumerBuilder;
import io.floatvalve.Delivery;
import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.SingleConsumer;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.test.util.TestPropertyValues;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Spring stops a cached test context while the tests of another one run on the same broker. */
final class StoppedContextTest {
  private final String queue = "stopped-" + UUID.randomUUID();
  private final List<Service> services = new CopyOnWriteArrayList<>();

  private final class Service {
    final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    final List<String> handled = new CopyOnWriteArrayList<>();
    final Messaging messaging;

    Service(String uri) {
      TestPropertyValues.of("floatvalve.uri=" + uri).applyTo(context);
      context.register(FloatvalveAutoConfiguration.class);
      context.refresh();
      messaging = context.getBean(Messaging.class);
      services.add(this);
    }

    Service consume(UnaryOperator<ConsumerBuilder<String>> settings) {
      messaging.declare(queue);
      settings
          .apply(messaging.consumer(queue, Codec.text()).subscription("s"))
          .start(each -> handled.add(each.value()));
      return this;
    }

    /** Publishes ten more messages, and expects that this service handles all of them. */
    void assertHandlesItsOwn(String prefix) {
      List<String> values = IntStream.range(0, 10).mapToObj(i -> prefix + i).toList();
      handled.clear();
      try (var publisher = messaging.publisher(queue, Codec.text()).open()) {
        values.forEach(each -> publisher.publish(each, message -> message.key(each)));
      }
      eventually()
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(() -> assertThat(handled).containsExactlyInAnyOrderElementsOf(values));
    }
  }

  @AfterEach
  void closeContexts() {
    services.forEach(each -> each.context.close());
  }

  private void assertContextsTakeTurns(String uri, boolean ordered) {
    UnaryOperator<ConsumerBuilder<String>> settings =
        each -> ordered ? SingleConsumer.assume(each).ordered() : each;
    Service first = new Service(uri).consume(settings);
    first.assertHandlesItsOwn("a");

    first.context.stop();
    Service second = new Service(uri).consume(settings);
    second.assertHandlesItsOwn("b");
    assertThat(first.messaging.health().status()).isEqualTo(Health.Status.UP);

    second.context.stop();
    first.context.start();
    first.assertHandlesItsOwn("c");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @NeedsRabbit
  void stoppedContext_receivesNothingFromRabbitMq(boolean ordered) {
    assertContextsTakeTurns(RabbitNode.shared().uri(), ordered);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @NeedsPulsar
  void stoppedContext_receivesNothingFromPulsar(boolean ordered) {
    assertContextsTakeTurns(PulsarNode.shared().serviceUrl(), ordered);
  }

  @Test
  @NeedsRabbit
  void stoppedContext_leavesItsRetriesInTheirQueue() {
    Service service = new Service(RabbitNode.shared().uri());
    RabbitMessaging messaging = (RabbitMessaging) service.messaging;
    messaging.declare(queue);
    messaging
        .consumer(queue, Codec.text())
        .retryDelays(Duration.ofSeconds(3))
        .start(
            each -> {
              service.handled.add("attempt " + each.attempt());
              if (each.attempt() == 1) {
                each.retry();
              }
            });
    messaging.publisher(queue, Codec.text()).open().publish("a");
    eventually().until(() -> !service.handled.isEmpty());
    messaging.pause(ofMinutes(1));

    service.context.stop();

    eventually()
        .atMost(Duration.ofSeconds(30))
        .until(() -> messaging.readyMessages(queue + ".retry") == 1);
    service.context.start();
    eventually().until(() -> service.handled.size() == 2);
    assertThat(service.handled).containsExactly("attempt 1", "attempt 2");
  }

  @Test
  @NeedsRabbit
  void pulledMessage_canBeAcknowledgedAfterTheStop() throws Exception {
    Service service = new Service(RabbitNode.shared().uri());
    RabbitMessaging messaging = (RabbitMessaging) service.messaging;
    messaging.declare(queue);
    var pull = messaging.consumer(queue, Codec.text()).pull();
    messaging.publisher(queue, Codec.text()).open().publishAll(List.of("a", "b", "c"));
    Delivery<String> pulled = pull.poll(ofMinutes(1));

    service.context.stop();

    assertThat(pulled.ack()).isTrue();
    eventually().atMost(Duration.ofSeconds(30)).until(() -> messaging.readyMessages(queue) == 2);
    service.context.start();
    assertThat(pull.poll(ofMinutes(1)).value()).isIn("b", "c");
  }

  record PriceListener(List<String> handled) {
    @FloatvalveListener(value = "${queue}", name = "prices")
    void handle(String price) {
      handled.add(price);
    }
  }

  @Test
  @NeedsRabbit
  void startedListener_consumesItsAutoDeleteQueueAgain() {
    List<String> handled = new CopyOnWriteArrayList<>();
    try (var context = new AnnotationConfigApplicationContext()) {
      TestPropertyValues.of("floatvalve.uri=" + RabbitNode.shared().uri(), "queue=" + queue)
          .applyTo(context);
      context.registerBean(RabbitQueue.class, () -> RabbitQueue.classic(queue).autoDelete());
      context.registerBean(PriceListener.class, () -> new PriceListener(handled));
      context.register(FloatvalveAutoConfiguration.class);
      context.refresh();
      var publisher = context.getBean(Messaging.class).publisher(queue, Codec.text()).open();
      publisher.publish("before");
      eventually().until(() -> handled.contains("before"));
      FloatvalveListeners listeners = context.getBean(FloatvalveListeners.class);

      listeners.stop("prices");
      eventually().until(() -> publisher.publishAsync("lost").join().kind() == Kind.RETURNED);
      listeners.start("prices");

      publisher.publish("after");
      eventually().until(() -> handled.contains("after"));
    }
  }

  @Test
  @NeedsRabbit
  void startedContext_consumesItsTemporaryQueueAgain() {
    Service service = new Service(RabbitNode.shared().uri());
    RabbitMessaging messaging = (RabbitMessaging) service.messaging;
    RabbitQueue temporary = RabbitQueue.temporary(queue);
    messaging.declare(temporary);
    messaging.bind(temporary.name(), "amq.direct", queue);
    messaging
        .consumer(temporary.name(), Codec.text())
        .start(each -> service.handled.add(each.value()));
    var publisher = messaging.broadcastPublisher("amq.direct", queue, Codec.text()).open();
    publisher.publish("before");
    eventually().until(() -> service.handled.contains("before"));

    service.context.stop();
    service.context.start();

    eventually()
        .until(
            () -> {
              // The broker nacks a message for the old queue while it deletes that queue.
              publisher.publishAsync("after").join();
              return service.handled.contains("after");
            });
  }

  @Test
  @NeedsRabbit
  void startedContext_continuesAStreamAtItsOffset() {
    Service service = new Service(RabbitNode.shared().uri());
    RabbitMessaging messaging = (RabbitMessaging) service.messaging;
    messaging.declare(RabbitQueue.stream(queue));
    messaging
        .consumer(queue, Codec.text())
        .streamOffset("first")
        .start(each -> service.handled.add(each.value()));
    service.assertHandlesItsOwn("a");

    service.context.stop();
    service.context.start();

    service.assertHandlesItsOwn("b");
  }
}
