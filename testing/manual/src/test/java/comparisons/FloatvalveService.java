package comparisons;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** A Spring Boot service that consumes orders and publishes invoices, with Floatvalve. */
final class FloatvalveService {
  private FloatvalveService() {}

  // Task 11 of docs/comparison.md
  @Configuration(proxyBeanMethods = false)
  static class Queues {
    @Bean
    Publisher<Invoice> invoices(Messaging messaging) {
      return messaging.publisher("invoices", JsonCodec.of(Invoice.class)).open();
    }

    @Bean
    MessageConsumer orders(Messaging messaging, Bills bills, Publisher<Invoice> invoices) {
      return messaging
          .consumer("orders", JsonCodec.of(Order.class))
          .deadLetter("orders.dead")
          .start(delivery -> invoices.publish(bills.bill(delivery.value())));
    }
  }
  // End of task 11 of docs/comparison.md
}
