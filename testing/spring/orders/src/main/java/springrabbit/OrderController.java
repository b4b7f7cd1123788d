package springrabbit;

import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.springframework.amqp.AmqpException;
import org.springframework.amqp.rabbit.connection.CorrelationData;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@RestController
class OrderController {
  private final RabbitTemplate template;
  private final OrderStore store;

  OrderController(RabbitTemplate template, OrderStore store) {
    this.template = template;
    this.store = store;
  }

  /**
   * Answers 202 when the broker has stored the order, otherwise 503. After 503, the client can send
   * the order again, since an order with the same id is stored only once.
   */
  @PostMapping("/orders")
  ResponseEntity<String> accept(@RequestBody Order order) throws InterruptedException {
    try {
      CorrelationData sent = new CorrelationData();
      template.convertAndSend("", "orders", order, sent);
      if (sent.getFuture().get(2, TimeUnit.SECONDS).ack() && sent.getReturned() == null) {
        return ResponseEntity.accepted().build();
      }
      return unavailable("not confirmed");
    } catch (AmqpException | ExecutionException | TimeoutException e) {
      return unavailable(e.toString());
    }
  }

  private static ResponseEntity<String> unavailable(String reason) {
    return ResponseEntity.status(HttpStatus.SERVICE_UNAVAILABLE).body(reason);
  }

  @GetMapping("/orders/{id}")
  ResponseEntity<Order> find(@PathVariable String id) {
    return ResponseEntity.of(store.find(id));
  }
}
