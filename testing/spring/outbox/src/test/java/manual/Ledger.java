package manual;

import io.floatvalve.spring.FloatvalveListener;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;

@Service
class Ledger {
  private final JdbcTemplate database;

  Ledger(JdbcTemplate database) {
    this.database = database;
  }

  @FloatvalveListener(value = "payments", orderedByKey = "true", inbox = true, outages = "database")
  void book(Payment payment) {
    database.update(
        "update accounts set balance = balance + ? where id = ?",
        payment.cents(),
        payment.account());
  }
}
