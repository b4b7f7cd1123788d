package comparisons;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.test.InMemoryMessaging;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

final class FloatvalveListenerTest {
  private final Order order = new Order(1, "Ada");

  private static final class Billing {
    private final List<Order> billed = new CopyOnWriteArrayList<>();

    Billing(Messaging messaging) {
      messaging
          .consumer("orders", JsonCodec.of(Order.class))
          .start(delivery -> billed.add(delivery.value()));
    }

    List<Order> billed() {
      return billed;
    }
  }

  // Task 10 of docs/comparison.md
  @Test
  void billsAnOrder() {
    try (var messaging = InMemoryMessaging.create()) {
      var billing = new Billing(messaging); // starts its consumer
      messaging.publisher("orders", JsonCodec.of(Order.class)).open().publish(order);
      messaging.awaitIdle();
      assertThat(billing.billed()).containsExactly(order);
    }
  }
  // End of task 10 of docs/comparison.md
}
