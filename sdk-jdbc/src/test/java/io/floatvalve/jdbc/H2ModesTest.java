package io.floatvalve.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.test.InMemoryMessaging;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests of applications often let H2 imitate their production database. */
final class H2ModesTest {
  @ParameterizedTest
  @ValueSource(
      strings = {
        "MODE=PostgreSQL",
        "MODE=PostgreSQL;DATABASE_TO_LOWER=TRUE;DEFAULT_NULL_ORDERING=HIGH",
        "MODE=MySQL;DATABASE_TO_LOWER=TRUE;CASE_INSENSITIVE_IDENTIFIERS=TRUE",
        "MODE=MariaDB;DATABASE_TO_UPPER=FALSE"
      })
  void messages_passTheOutboxAndTheInbox(String settings) throws Exception {
    List<String> sent = List.of("small", "large".repeat(300_000), "small");
    Queue<String> handled = new ConcurrentLinkedQueue<>();
    try (var database = new TestDatabase(null, c -> c.setJdbcUrl(c.getJdbcUrl() + ";" + settings));
        var messaging = InMemoryMessaging.create()) {
      Outbox.createTables(database.pool);
      Outbox outbox = Outbox.create(database.pool, messaging);
      var orders =
          outbox.open(
              messaging
                  .publisher("orders", Codec.text())
                  .keyedBy(text -> "one")
                  .identifiedBy(text -> text.substring(0, 5)));
      messaging
          .consumer("orders", Codec.text())
          .ordered()
          .start(outbox.inbox((delivery, connection) -> handled.add(delivery.value())));

      outbox.inTransaction(connection -> orders.publishAll(connection, sent));
      messaging.awaitIdle();

      assertThat(handled).map(String::length).containsExactly(5, 1_500_000);
    }
  }
}
