package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.Publisher;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.test.InMemoryRabbitMessaging;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.core.BindingBuilder;
import org.springframework.amqp.core.Declarables;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.core.TopicExchange;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitAdmin;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;

/** A service that injects {@link RabbitMessaging}, in a test without a broker. */
final class InMemoryRabbitTest {
  @TestConfiguration(proxyBeanMethods = false)
  static class InMemory {
    @Bean
    InMemoryRabbitMessaging messaging() {
      return InMemoryRabbitMessaging.create();
    }
  }

  static final class Shop {
    final List<String> billed = new CopyOnWriteArrayList<>();
    private final Publisher<String> orders;

    Shop(RabbitMessaging messaging) {
      orders = messaging.exchangePublisher("shop", "", Codec.text()).open();
    }

    void place(String country) {
      orders.publish(country, message -> message.routingKey("orders." + country));
    }

    @FloatvalveListener("billing")
    void bill(String country) {
      if (country.equals("xx")) {
        throw new IllegalArgumentException("planned failure of the handler");
      }
      billed.add(country);
    }
  }

  private final ApplicationContextRunner runner =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withUserConfiguration(InMemory.class)
          .withBean(Shop.class)
          .withPropertyValues(
              "floatvalve.consumers.billing.max-attempts=2",
              "floatvalve.consumers.billing.dead-letter-exchange=shop",
              "floatvalve.consumers.billing.dead-letter-routing-key=failed");

  private static void assertWorks(ApplicationContextRunner application) {
    application.run(
        context -> {
          var messaging = context.getBean(InMemoryRabbitMessaging.class);
          Shop shop = context.getBean(Shop.class);

          shop.place("de");
          shop.place("xx");
          messaging.awaitIdle();

          assertThat(shop.billed).containsExactly("de");
          assertThat(messaging.messages("dead"))
              .map(Message::routingKey)
              .containsExactly("orders.xx");
        });
  }

  @Test
  void serviceWithOurDeclarations_works() {
    assertWorks(
        runner
            .withBean(RabbitExchange.class, () -> RabbitExchange.of("shop", "topic"))
            .withBean(
                "billing",
                RabbitQueue.class,
                () -> RabbitQueue.quorum("billing").bind("shop", "orders.*"))
            .withBean(
                "dead",
                RabbitQueue.class,
                () -> RabbitQueue.quorum("dead").bind("shop", "failed")));
  }

  @Test
  void serviceWithBeansOfSpringRabbit_worksWithoutItsAdmin() {
    var shop = new TopicExchange("shop");
    Queue billing = QueueBuilder.durable("billing").quorum().deadLetterExchange("shop").build();
    Queue dead = new Queue("dead");
    var declarables =
        new Declarables(
            BindingBuilder.bind(billing).to(shop).with("orders.*"),
            BindingBuilder.bind(dead).to(shop).with("failed"),
            QueueBuilder.durable("log").stream().build(),
            dead);
    var initializations = new AtomicInteger();
    var admin =
        new RabbitAdmin(new CachingConnectionFactory()) {
          @Override
          public void initialize() {
            initializations.incrementAndGet();
          }
        };

    assertWorks(
        runner
            .withBean(RabbitAdmin.class, () -> admin)
            .withBean(Declarables.class, () -> declarables)
            .withBean(TopicExchange.class, () -> shop)
            .withBean(Queue.class, () -> billing));

    assertThat(initializations).hasValue(0);
  }
}
