package orders;

import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.spring.JsonCodecs;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The key and the single active consumer keep the events of each customer in order. */
@Configuration(proxyBeanMethods = false)
class Queues {
  @Bean
  RabbitQueue placedOrders() {
    return RabbitQueue.quorum("placed-orders").singleActiveConsumer();
  }

  @Bean
  RabbitQueue bookedOrders() {
    return RabbitQueue.quorum("booked-orders").singleActiveConsumer();
  }

  @Bean
  OutboxPublisher<OrderPlaced> placed(Outbox outbox, Messaging messaging, JsonCodecs json) {
    return outbox.open(
        messaging
            .publisher("placed-orders", json.of(OrderPlaced.class))
            .keyedBy(OrderPlaced::customer));
  }

  @Bean
  OutboxPublisher<OrderBooked> booked(Outbox outbox, Messaging messaging, JsonCodecs json) {
    return outbox.open(
        messaging
            .publisher("booked-orders", json.of(OrderBooked.class))
            .keyedBy(OrderBooked::customer));
  }
}
