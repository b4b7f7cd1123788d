package comparisons;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.ArgumentMatchers.anyBoolean;
import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.when;

import com.rabbitmq.client.Channel;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.springframework.amqp.rabbit.annotation.EnableRabbit;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.config.SimpleRabbitListenerContainerFactory;
import org.springframework.amqp.rabbit.connection.Connection;
import org.springframework.amqp.rabbit.connection.ConnectionFactory;
import org.springframework.amqp.rabbit.test.TestRabbitTemplate;
import org.springframework.amqp.support.converter.JacksonJsonMessageConverter;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

final class SpringRabbitListenerTest {
  static class Billing {
    private final List<Order> billed = new CopyOnWriteArrayList<>();

    @RabbitListener(queues = "orders")
    void bill(Order order) {
      billed.add(order);
    }

    List<Order> billed() {
      return billed;
    }
  }

  @Configuration
  @EnableRabbit
  static class Mocks {
    @Bean
    Billing billing() {
      return new Billing();
    }

    @Bean
    SimpleRabbitListenerContainerFactory rabbitListenerContainerFactory(ConnectionFactory from) {
      SimpleRabbitListenerContainerFactory factory = new SimpleRabbitListenerContainerFactory();
      factory.setConnectionFactory(from);
      factory.setMessageConverter(new JacksonJsonMessageConverter());
      return factory;
    }

    // Task 10 of docs/comparison.md
    @Bean
    ConnectionFactory connectionFactory() {
      var factory = mock(ConnectionFactory.class);
      var connection = mock(Connection.class);
      var channel = mock(Channel.class);
      when(factory.createConnection()).thenReturn(connection);
      when(connection.createChannel(anyBoolean())).thenReturn(channel);
      when(channel.isOpen()).thenReturn(true);
      return factory;
    }

    @Bean
    TestRabbitTemplate template(ConnectionFactory factory) {
      return new TestRabbitTemplate(factory);
    }
    // End of task 10 of docs/comparison.md
  }

  private final Order order = new Order(1, "Ada");

  @Test
  void billsAnOrder() {
    try (var context = new AnnotationConfigApplicationContext(Mocks.class)) {
      TestRabbitTemplate template = context.getBean(TestRabbitTemplate.class);
      template.setMessageConverter(new JacksonJsonMessageConverter());
      Billing billing = context.getBean(Billing.class);
      // Task 10 of docs/comparison.md
      template.convertAndSend("orders", order);
      assertThat(billing.billed()).containsExactly(order);
      // End of task 10 of docs/comparison.md
    }
  }
}
