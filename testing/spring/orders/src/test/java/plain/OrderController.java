package plain;

import io.floatvalve.PublishException;
import io.floatvalve.Publisher;
import org.springframework.http.HttpStatus;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@RestController
class OrderController {
  private final Publisher<Order> publisher;
  private final OrderStore store;

  OrderController(Publisher<Order> publisher, OrderStore store) {
    this.publisher = publisher;
    this.store = store;
  }

  /**
   * Answers 202 if the broker has stored the order, else 503. After 503, the client can send the
   * order again, because an order with the same id is stored only once.
   */
  @PostMapping("/orders")
  ResponseEntity<String> accept(@RequestBody Order order) {
    try {
      publisher.publish(order);
      return ResponseEntity.accepted().build();
    } catch (PublishException e) {
      return ResponseEntity.status(HttpStatus.SERVICE_UNAVAILABLE).body(e.getMessage());
    }
  }

  @GetMapping("/orders/{id}")
  ResponseEntity<Order> find(@PathVariable String id) {
    return ResponseEntity.of(store.find(id));
  }
}
