package io.floatvalve.outages;

import static java.util.stream.Collectors.counting;
import static java.util.stream.Collectors.groupingBy;

import io.floatvalve.Codec;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Outages;
import io.floatvalve.Publisher;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;

/** An application with a queue and a table of its own, which stores a row for each message. */
final class Shop implements AutoCloseable {
  /** Each connection of the pool can break under the same message, and use an attempt. */
  static final int ATTEMPTS = Store.CONNECTIONS + 1;

  final Queue<Exception> failures = new ConcurrentLinkedQueue<>();
  private final String name = "orders_" + UUID.randomUUID().toString().replace("-", "");
  private final String deadLetters = name + "_dead";
  private final Broker broker;
  private final String description;
  private final JdbcTemplate table;
  private final Store store;
  private final Publisher<String> publisher;
  private final MessageConsumer consumer;
  private volatile Runnable whenConnected = () -> {};
  private int published;

  Shop(
      Broker broker,
      Messaging messaging,
      Driver driver,
      Store.Access access,
      ShopDatabase database) {
    this.broker = broker;
    description = broker + " " + driver + " " + access;
    table = new JdbcTemplate(new DriverManagerDataSource(driver.url(database)));
    // It has no key, because a statement that has timed out can still be executed.
    table.execute("create table " + name + " (id int)");
    store = new Store(access, driver.url(database));
    messaging.declare(name);
    messaging.declare(deadLetters);
    consumer =
        messaging
            .consumer(name, Codec.text())
            .subscription("shop")
            .concurrency(Store.CONNECTIONS)
            .retryDelays(Duration.ofMillis(100))
            .maxAttempts(ATTEMPTS)
            .deadLetter(deadLetters)
            .backOffOn(Outages.database())
            .start(delivery -> save(delivery.value()));
    publisher = messaging.publisher(name, Codec.text()).open();
  }

  private void save(String id) throws SQLException {
    try {
      store.execute("insert into " + name + " values (" + id + ")", whenConnected);
    } catch (SQLException | RuntimeException e) {
      failures.add(e);
      throw e;
    }
  }

  void publish(int count) {
    publisher.publishAll(
        IntStream.range(published, published + count).mapToObj(String::valueOf).toList());
    published += count;
  }

  /** Returns when the handler of a new message has a connection. It then waits for the signal. */
  void beginCall(CompletableFuture<?> signal) {
    var connected = new CompletableFuture<Boolean>();
    whenConnected =
        () -> {
          connected.complete(true);
          signal.join();
        };
    publish(1);
    connected.join();
  }

  List<Integer> missingRows() {
    List<Integer> stored = table.queryForList("select id from " + name, Integer.class);
    return IntStream.range(0, published).boxed().filter(id -> !stored.contains(id)).toList();
  }

  /** Closes the consumer first, so that no message is still on its way to the dead letters. */
  boolean endsWithDeadLetters() throws Exception {
    consumer.close();
    return broker.hasMessages(deadLetters);
  }

  @Override
  public void close() {
    consumer.close();
    store.close();
  }

  @Override
  public String toString() {
    return description + " " + failures.stream().collect(groupingBy(Causes::describe, counting()));
  }
}
