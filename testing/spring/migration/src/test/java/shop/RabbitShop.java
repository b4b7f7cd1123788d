package shop;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.springframework.amqp.core.Queue;
import org.springframework.amqp.core.QueueBuilder;
import org.springframework.amqp.rabbit.annotation.RabbitHandler;
import org.springframework.amqp.rabbit.annotation.RabbitListener;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A service with spring-rabbit, before and after the steps of {@code
 * docs/to-floatvalve-listener.md}.
 */
final class RabbitShop {
  private RabbitShop() {}

  record Invoice(String customerName, boolean inTransaction) {
    static Invoice of(Order order) {
      return new Invoice(
          order.customerName(), TransactionSynchronizationManager.isActualTransactionActive());
    }
  }

  @Import(Unchanged.class)
  static class Before {
    private final RabbitTemplate template;
    private final String invoices;

    Before(RabbitTemplate template, @Value("${orders}.invoices") String invoices) {
      this.template = template;
      this.invoices = invoices;
    }

    @Transactional
    @RabbitListener(queues = "${orders}")
    void bill(Order order) {
      template.convertAndSend(invoices, Invoice.of(order));
    }
  }

  @Import(Unchanged.class)
  static class After {
    private final Publisher<Invoice> invoices;

    After(Messaging messaging, JsonCodecs json, @Value("${orders}.invoices") String queue) {
      invoices = messaging.publisher(queue, json.of(Invoice.class).withTypeId()).open();
    }

    @Transactional
    @FloatvalveListener("${orders}")
    void bill(Order order) {
      invoices.publish(Invoice.of(order));
    }
  }

  /** Declares a queue of a {@code Queue} bean again, and consumes it with the builder. */
  @Import(Unchanged.class)
  static class WithConsumerBean {
    final List<Order> received = new CopyOnWriteArrayList<>();

    @Bean
    MessageConsumer billing(
        Messaging messaging, JsonCodecs json, @Value("${orders}") String queue) {
      messaging.declare(queue);
      return messaging
          .consumer(queue, json.of(Order.class))
          .start(delivery -> received.add(delivery.value()));
    }
  }

  @EnableAutoConfiguration(
      excludeName = {
        "org.springframework.boot.autoconfigure.pulsar.PulsarAutoConfiguration",
        "org.springframework.boot.pulsar.autoconfigure.PulsarAutoConfiguration"
      })
  @Import({JsonConverter.class, Archive.class})
  static class Unchanged {
    @Bean
    Queue orders(@Value("${orders}") String name) {
      return QueueBuilder.durable(name).maxPriority(5).build();
    }

    @Bean
    Queue invoices(@Value("${orders}.invoices") String name) {
      return new Queue(name);
    }
  }

  @RabbitListener(queues = "${orders}.invoices")
  static class Archive {
    final List<Invoice> invoices = new CopyOnWriteArrayList<>();

    @RabbitHandler
    void store(Invoice invoice) {
      invoices.add(invoice);
    }
  }
}
