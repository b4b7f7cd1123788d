package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Metric;
import io.floatvalve.PublishOutcome;
import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.DatabaseProduct;
import java.sql.SQLException;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** An outbox on a broker in memory. Its values are texts such as "a:1", whose key is "a". */
@Execution(ExecutionMode.CONCURRENT)
abstract class OutboxFixture {
  final DatabaseProduct product;
  final InMemoryMessaging messaging = InMemoryMessaging.create();
  TestDatabase database;
  Outbox outbox;
  OutboxPublisher<String> orders;

  OutboxFixture(DatabaseProduct product) {
    this.product = product;
  }

  @BeforeEach
  void open() throws SQLException {
    database = TestDatabase.withTables(product);
    outbox = Outbox.create(database.watched, messaging);
    orders = publisher(outbox, "orders");
  }

  @AfterEach
  void close() {
    messaging.close();
    if (database != null) { // the test is skipped if its server is missing
      database.close();
    }
  }

  OutboxPublisher<String> publisher(Outbox of, String queue) {
    return of.open(messaging.publisher(queue, Codec.text()).keyedBy(OutboxFixture::keyOf));
  }

  static String keyOf(String value) {
    return value.contains(":") ? value.substring(0, value.indexOf(':')) : null;
  }

  static List<String> numbered(String key, int count) {
    return IntStream.range(0, count).mapToObj(i -> key + ":" + i).toList();
  }

  void commit(String... values) throws SQLException {
    commit(List.of(values));
  }

  void commit(List<String> values) throws SQLException {
    outbox.inTransaction(connection -> orders.publishAll(connection, values));
  }

  List<String> arrived(String queue) {
    return messaging.messages(queue).stream().map(OutboxFixture::text).toList();
  }

  static String text(Message message) {
    return new String(message.payload(), UTF_8);
  }

  void nack(Predicate<String> values) {
    messaging.outcomes(
        message ->
            values.test(text(message))
                ? new PublishOutcome.Nacked(message, "the broker quotes " + text(message))
                : new PublishOutcome.Confirmed());
  }

  void awaitEmptyTable() {
    eventually().until(() -> database.count("floatvalve_outbox") == 0);
  }

  static List<String> codes(Messaging of) {
    return of.health().findings().stream().map(Health.Finding::code).toList();
  }

  double metric(String name) {
    return messaging.metrics().stream()
        .filter(each -> each.name().equals(name))
        .mapToDouble(Metric::value)
        .sum();
  }
}
