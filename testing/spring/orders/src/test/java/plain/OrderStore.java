package plain;

import java.util.Optional;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.stereotype.Repository;

@Repository
class OrderStore {
  private final JdbcClient database;

  OrderStore(JdbcClient database) {
    this.database = database;
  }

  /** A message can arrive twice. In this case, "merge" replaces the existing row. */
  void save(Order order) {
    database
        .sql("merge into orders (id, product, quantity) values (:id, :product, :quantity)")
        .paramSource(order)
        .update();
  }

  Optional<Order> find(String id) {
    return database
        .sql("select * from orders where id = ?")
        .param(id)
        .query(Order.class)
        .optional();
  }
}
