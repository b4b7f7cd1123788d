package orders;

import jakarta.validation.Valid;
import java.net.URI;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

@RestController
class OrderController {
  private final Orders orders;
  private final Accounts accounts;

  OrderController(Orders orders, Accounts accounts) {
    this.orders = orders;
    this.accounts = accounts;
  }

  @PostMapping("/orders")
  ResponseEntity<Order> place(@Valid @RequestBody Order order) {
    orders.place(order);
    return ResponseEntity.created(URI.create("/orders/" + order.id())).body(order);
  }

  @GetMapping("/orders/{id}")
  ResponseEntity<Order> find(@PathVariable String id) {
    return ResponseEntity.of(orders.find(id));
  }

  @GetMapping("/customers/{customer}/balance")
  ResponseEntity<Long> balance(@PathVariable String customer) {
    return ResponseEntity.of(accounts.balance(customer));
  }
}
