package recipes;

import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.jackson.JsonCodec;
import java.time.Duration;
import org.springframework.modulith.events.ApplicationModuleListener;
import org.springframework.modulith.events.FailedEventPublications;
import org.springframework.modulith.events.ResubmissionOptions;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Propagation;

/** An outbox with Spring Modulith, which services have copied, and which must keep working. */
@Component
@EnableScheduling
class Outbox {
  private final Publisher<Order> orders;
  private final FailedEventPublications failed;

  Outbox(Messaging messaging, FailedEventPublications failed) {
    this.orders =
        messaging
            .publisher("orders", JsonCodec.of(Order.class))
            .timeout(Duration.ofSeconds(5))
            .failFast(true)
            .open();
    this.failed = failed;
  }

  @ApplicationModuleListener(propagation = Propagation.NOT_SUPPORTED)
  public void publish(Order order) {
    orders.publish(order, message -> message.messageId(order.id()));
  }

  @Scheduled(fixedDelayString = "${outbox.retry}")
  public void publishAgain() {
    failed.resubmit(ResubmissionOptions.defaults().withBatchSize(1_000).withMaxInFlight(1_000));
  }
}
