package manual;

import io.floatvalve.jdbc.OutboxPublisher;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Checkout {
  private final JdbcTemplate database;
  private final OutboxPublisher<Payment> payments;

  Checkout(JdbcTemplate database, OutboxPublisher<Payment> payments) {
    this.database = database;
    this.payments = payments;
  }

  @Transactional
  public void pay(Payment payment) {
    database.update("insert into payments values (?, ?)", payment.account(), payment.cents());
    payments.publish(payment); // leaves after the commit
  }
}
