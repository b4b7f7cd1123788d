package comparisons;

import static java.util.concurrent.TimeUnit.SECONDS;

import org.springframework.amqp.core.Queue;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.retry.MessageRecoverer;
import org.springframework.amqp.rabbit.retry.RepublishMessageRecoverer;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.amqp.support.converter.MessageConverter;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.stereotype.Component;

/** A Spring Boot service that consumes orders and publishes invoices, with spring-rabbit. */
final class SpringRabbitService {
  private SpringRabbitService() {}

  // Task 11 of docs/comparison.md
  @Configuration(proxyBeanMethods = false)
  static class Queues {
    @Bean
    MessageConverter json() {
      return new JacksonJsonMessageConverter();
    }

    @Bean
    Queue dead() {
      return new Queue("orders.dead");
    }

    @Bean
    MessageRecoverer recoverer(RabbitTemplate template) {
      return new RepublishMessageRecoverer(template, "", "orders.dead");
    }
  }

  @Component
  static class Listener {
    private final Bills bills;
    private final RabbitTemplate template;

    Listener(Bills bills, RabbitTemplate template) {
      this.bills = bills;
      this.template = template;
    }

    @RabbitListener(queues = "orders")
    void bill(Order order) throws Exception {
      var sent = new CorrelationData();
      template.convertAndSend("", "invoices", bills.bill(order), sent);
      if (!sent.getFuture().get(5, SECONDS).ack() || sent.getReturned() != null) {
        throw new IllegalStateException("not confirmed");
      }
    }
  }
  // End of task 11 of docs/comparison.md
}
