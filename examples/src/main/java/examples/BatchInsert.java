package examples;

import static java.time.Duration.ofHours;
import static java.time.Duration.ofMillis;

import io.floatvalve.Delivery;
import io.floatvalve.Outages;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.rabbitmq.RabbitMessaging;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;

/** Inserts the messages of a queue into a database, up to 100 at a time. */
public final class BatchInsert {
  record Order(int id, String product) {}

  private static final CountDownLatch inserted = new CountDownLatch(1_000);

  public static void main(String[] args) throws Exception {
    String uri = args.length > 0 ? args[0] : "amqp://localhost";
    try (var database = DriverManager.getConnection("jdbc:h2:mem:shop");
        var messaging = RabbitMessaging.create(uri)) {
      database.createStatement().execute("create table orders (id int primary key, product text)");
      messaging.declare("order-rows");
      messaging
          .publisher("order-rows", JsonCodec.of(Order.class))
          .open()
          .publishAll(IntStream.range(0, 1_000).mapToObj(id -> new Order(id, "pencil")).toList());

      messaging
          .consumer("order-rows", JsonCodec.of(Order.class))
          .concurrency(1)
          .backOffOn(Outages.database())
          .maxOutage(ofHours(2))
          .deadLetter("order-rows.dead")
          .startBatch(100, ofMillis(50), batch -> insert(database, batch));

      inserted.await();
      var count = database.createStatement().executeQuery("select count(*) from orders");
      count.next();
      System.out.println("The table has " + count.getInt(1) + " rows");
    }
  }

  /** If this method throws an exception, each message is handled again, in a batch of its own. */
  private static void insert(Connection database, List<Delivery<Order>> batch) throws SQLException {
    // A message can arrive twice. In this case, "merge" replaces the existing row.
    try (var insert = database.prepareStatement("merge into orders values (?, ?)")) {
      for (var delivery : batch) {
        insert.setInt(1, delivery.value().id());
        insert.setString(2, delivery.value().product());
        insert.addBatch();
      }
      insert.executeBatch();
    }
    System.out.println("Inserted " + batch.size() + " rows");
    batch.forEach(delivery -> inserted.countDown());
  } // when the method returns, all messages of the batch are acknowledged
}
