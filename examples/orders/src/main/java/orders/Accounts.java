package orders;

import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.spring.FloatvalveListener;
import java.util.Optional;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Service;

@Service
class Accounts {
  private final JdbcClient database;
  private final OutboxPublisher<OrderBooked> booked;

  Accounts(JdbcClient database, OutboxPublisher<OrderBooked> booked) {
    this.database = database;
    this.booked = booked;
  }

  /** An event can arrive twice, but the inbox commits this transaction only once for it. */
  @FloatvalveListener(
      value = "placed-orders",
      inbox = true,
      orderedByKey = "true",
      outages = "database",
      maxOutage = "2h",
      deadLetter = "placed-orders.dead")
  void book(OrderPlaced order) {
    database
        .sql("update accounts set balance = balance + :cents where customer = :customer")
        .paramSource(order)
        .update();
    long balance = balance(order.customer()).orElseThrow();
    booked.publish(new OrderBooked(order.orderId(), order.customer(), balance));
  }

  /** Locks an account until the caller's transaction ends. Returns whether it exists. */
  boolean lock(String customer) {
    return database
        .sql("select customer from accounts where customer = ? for update")
        .param(customer)
        .query(String.class)
        .optional()
        .isPresent();
  }

  Optional<Long> balance(String customer) {
    return database
        .sql("select balance from accounts where customer = ?")
        .param(customer)
        .query(Long.class)
        .optional();
  }
}
