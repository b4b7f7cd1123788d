package services;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.net.URI;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.rabbit.connection.CachingConnectionFactory;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.core.ParameterizedTypeReference;

/** Services with Floatvalve and with spring-rabbit can use the same queues. */
@NeedsRabbit
final class SideBySideTest {
  record Order(String id, int quantity) {}

  @Test
  void eachLibrary_readsTheMessagesOfTheOther(RabbitNode broker) throws Exception {
    Order order = new Order("1", 3);
    JsonCodec<Order> json = JsonCodec.of(Order.class);
    CachingConnectionFactory connections = new CachingConnectionFactory(URI.create(broker.uri()));
    RabbitTemplate template = new RabbitTemplate(connections);
    template.setMessageConverter(new JacksonJsonMessageConverter());
    template.setReceiveTimeout(10_000);
    try (var messaging = RabbitMessaging.create(broker.uri())) {
      messaging.declare("side-by-side");

      template.convertAndSend("", "side-by-side", order);
      try (var consumer = messaging.consumer("side-by-side", json).pull()) {
        var delivery = consumer.poll(ofSeconds(10));
        assertThat(delivery.value()).isEqualTo(order);
        delivery.ack();
      }

      messaging.publisher("side-by-side", json).open().publish(order);
      Order received =
          template.receiveAndConvert(
              "side-by-side", ParameterizedTypeReference.<Order>forType(Order.class));
      assertThat(received).isEqualTo(order);
    } finally {
      connections.destroy();
    }
  }
}
