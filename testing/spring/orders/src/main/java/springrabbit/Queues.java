package springrabbit;

import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.DataIntegrityViolationException;
import org.springframework.stereotype.Component;

@Configuration(proxyBeanMethods = false)
class Queues {
  @Bean
  Queue orders() {
    return QueueBuilder.durable("orders").quorum().build();
  }

  @Bean
  Queue deadOrders() {
    return QueueBuilder.durable("orders.dead").quorum().build();
  }

  @Bean
  MessageConverter json() {
    return new JacksonJsonMessageConverter();
  }

  @Bean
  MessageRecoverer recoverer(RabbitTemplate template) {
    return new RepublishMessageRecoverer(template, "", "orders.dead");
  }

  @Component
  static class OrderListener {
    private final OrderStore store;
    private final RabbitTemplate template;

    OrderListener(OrderStore store, RabbitTemplate template) {
      this.store = store;
      this.template = template;
    }

    @RabbitListener(queues = "orders")
    void save(Order order) {
      try {
        store.save(order);
      } catch (DataIntegrityViolationException e) {
        template.convertAndSend("", "orders.dead", order); // another attempt would not help
      }
    }
  }
}
