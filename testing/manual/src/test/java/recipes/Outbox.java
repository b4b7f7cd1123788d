package recipes;

import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.modulith.events.ApplicationModuleListener;
import org.springframework.modulith.events.IncompleteEventPublications;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Propagation;

@Component
@EnableScheduling
class Outbox {
  private final Publisher<Order> orders;
  private final IncompleteEventPublications stored;
  private final Duration retry;

  Outbox(
      Messaging messaging,
      IncompleteEventPublications stored,
      @Value("${outbox.retry}") Duration retry) {
    this.orders = messaging.publisher("orders", JsonCodec.of(Order.class)).open();
    this.stored = stored;
    this.retry = retry;
  }

  @ApplicationModuleListener(propagation = Propagation.NOT_SUPPORTED)
  public void publish(Order order) {
    orders.publish(order, message -> message.messageId(order.id()));
  }

  @Scheduled(fixedDelayString = "${outbox.retry}")
  public void publishAgain() {
    stored.resubmitIncompletePublicationsOlderThan(retry);
  }
}
