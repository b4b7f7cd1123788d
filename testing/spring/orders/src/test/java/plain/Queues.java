package plain;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofSeconds;

import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Outages;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.dao.DataIntegrityViolationException;

@Configuration(proxyBeanMethods = false)
class Queues {
  private static final JsonCodec<Order> JSON = JsonCodec.of(Order.class);

  @Bean
  Publisher<Order> publisher(Messaging messaging) {
    return messaging
        .publisher("orders", JSON)
        .timeout(ofSeconds(2))
        .failFast(true) // an outage must not block the threads of the web server
        .open();
  }

  @Bean
  MessageConsumer consumer(Messaging messaging, OrderStore store) {
    messaging.declare("orders"); // creates the queue if it does not exist
    return messaging
        .consumer("orders", JSON)
        .concurrency(8) // below the 10 connections of the database pool
        .deadLetter("orders.dead") // after 5 attempts
        .noRetryOn(DataIntegrityViolationException.class) // an invalid order
        .backOffOn(Outages.database()) // orders wait while the database is down,
        .maxOutage(ofHours(2)) // and use their attempts only after two hours
        .start(delivery -> store.save(delivery.value()));
  }
}
