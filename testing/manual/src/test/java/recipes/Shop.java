package recipes;

import org.springframework.context.ApplicationEventPublisher;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

@Service
class Shop {
  private final JdbcTemplate database;
  private final ApplicationEventPublisher events;

  Shop(JdbcTemplate database, ApplicationEventPublisher events) {
    this.database = database;
    this.events = events;
  }

  @Transactional
  public void place(Order order) {
    events.publishEvent(order); // stored in this transaction
    database.update("insert into orders values (?, ?)", order.id(), order.country());
  }
}
