package orders;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.test.InMemoryMessaging;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.http.HttpStatus;

/** Tests the whole service without a broker. */
@SpringBootTest(
    webEnvironment = SpringBootTest.WebEnvironment.NONE,
    properties = "spring.datasource.url=jdbc:h2:mem:orders")
class OrdersInMemoryTest {
  /** Replaces the broker by queues in memory. */
  @TestConfiguration
  static class InMemory {
    @Bean
    InMemoryMessaging messaging() {
      return InMemoryMessaging.create();
    }
  }

  @Autowired private InMemoryMessaging messaging;
  @Autowired private OrderController controller;

  @AfterEach
  void forgetMessages() {
    messaging.reset();
  }

  @Test
  void order_isStored() {
    Order order = new Order("1", "pencil", 3);

    assertThat(controller.accept(order).getStatusCode()).isEqualTo(HttpStatus.ACCEPTED);

    messaging.awaitIdle();
    assertThat(controller.find("1").getBody()).isEqualTo(order);
  }

  @Test
  void invalidOrder_isMovedToTheDeadLetters() {
    controller.accept(new Order("2", "pencil", 0));

    messaging.awaitIdle();
    assertThat(messaging.messages("orders.dead")).hasSize(1);
  }

  @Test
  void orderRefusedByTheBroker_isAnsweredWith503() {
    messaging.outcomes(message -> new Nacked(message, "the queue is full"));

    assertThat(controller.accept(new Order("3", "pencil", 1)).getStatusCode())
        .isEqualTo(HttpStatus.SERVICE_UNAVAILABLE);
  }
}
