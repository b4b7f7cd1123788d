package manual;

import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.spring.JsonCodecs;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

@Configuration(proxyBeanMethods = false)
class Queues {
  @Bean
  OutboxPublisher<Payment> payments(Outbox outbox, RabbitMessaging messaging, JsonCodecs json) {
    messaging.declare(RabbitQueue.quorum("payments").singleActiveConsumer());
    return outbox.open(
        messaging.publisher("payments", json.of(Payment.class)).keyedBy(Payment::account));
  }
}
