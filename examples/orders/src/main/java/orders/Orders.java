package orders;

import io.floatvalve.jdbc.OutboxPublisher;
import java.util.Optional;
import org.springframework.http.HttpStatus;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.server.ResponseStatusException;

@Service
class Orders {
  private final JdbcClient database;
  private final Accounts accounts;
  private final OutboxPublisher<OrderPlaced> placed;

  Orders(JdbcClient database, Accounts accounts, OutboxPublisher<OrderPlaced> placed) {
    this.database = database;
    this.accounts = accounts;
    this.placed = placed;
  }

  /** Stores an order together with its event. A repeated call changes nothing. */
  @Transactional
  void place(Order order) {
    // The lock makes the requests of a customer take turns. So the events have the order of the
    // rows, and a repeated request finds the row of the first one.
    if (!accounts.lock(order.customer())) {
      throw new ResponseStatusException(HttpStatus.BAD_REQUEST, "The customer has no account.");
    }
    Optional<Order> earlier = find(order.id());
    if (earlier.isEmpty()) {
      database
          .sql("insert into orders (id, customer, cents) values (:id, :customer, :cents)")
          .paramSource(order)
          .update();
      placed.publish(new OrderPlaced(order.id(), order.customer(), order.cents()));
    } else if (!earlier.get().equals(order)) {
      throw new ResponseStatusException(HttpStatus.CONFLICT, "Another order has this ID.");
    }
  }

  Optional<Order> find(String id) {
    return database
        .sql("select * from orders where id = ?")
        .param(id)
        .query(Order.class)
        .optional();
  }
}
