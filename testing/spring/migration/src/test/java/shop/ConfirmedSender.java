package shop;

import io.floatvalve.MessagingException;
import java.util.concurrent.TimeUnit;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;

/** The guide's recipe for confirms with {@link RabbitTemplate}. */
@SuppressWarnings("removal") // Spring Boot 3 has only isAck()
record ConfirmedSender(RabbitTemplate template) {
  void send(String exchange, String routingKey, Object value) throws Exception {
    var sent = new CorrelationData();
    try {
      template.convertAndSend(exchange, routingKey, value, sent);
    } catch (AmqpException e) {
      // If a controller threw e itself, Spring MVC could answer a "Broken pipe" with status 200.
      throw new MessagingException("The message for " + routingKey + " could not be sent", e);
    }
    boolean confirmed = sent.getFuture().get(30, TimeUnit.SECONDS).isAck();
    if (!confirmed || sent.getReturned() != null) {
      throw new AmqpException("The broker has not stored the message for " + routingKey);
    }
  }
}
