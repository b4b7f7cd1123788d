package io.floatvalve.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.DatabaseProduct;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
final class MariaDbTest {
  @Test
  void rotatedCredentials_areTheSameDatabase() throws Exception {
    try (TestDatabase database = TestDatabase.withTables(DatabaseProduct.MARIADB);
        InMemoryMessaging messaging = InMemoryMessaging.create()) {
      Outbox outbox = Outbox.create(database.pool, messaging);
      var orders = outbox.open(messaging.publisher("orders"));
      database.execute("grant all on *.* to rotated@localhost identified by 'new'");
      database.pool.getHikariConfigMXBean().setUsername("rotated");
      database.pool.getHikariConfigMXBean().setPassword("new");
      database.pool.getHikariPoolMXBean().softEvictConnections();

      outbox.inTransaction(connection -> orders.publish(new byte[1]));

      messaging.awaitIdle();
      assertThat(messaging.messages("orders")).hasSize(1);
    }
  }

  @Test
  void rollbackThatTheWorkHasIgnored_failsInTransaction() throws Exception {
    try (TestDatabase database = TestDatabase.withTables(DatabaseProduct.MARIADB);
        InMemoryMessaging messaging = InMemoryMessaging.create()) {
      Outbox outbox = Outbox.create(database.pool, messaging);
      var orders = outbox.open(messaging.publisher("orders"));
      Outbox.Work<RuntimeException> goesOn =
          connection -> {
            TestDatabase.execute(connection, "rollback"); // as after a deadlock
            orders.publish(new byte[1]);
          };

      assertThatThrownBy(() -> outbox.inTransaction(goesOn)).hasMessageContaining("ended early");

      messaging.awaitIdle();
      assertThat(messaging.messages("orders")).isEmpty();
    }
  }

  @Nested
  final class CallRules extends CallContract {
    CallRules() {
      super(DatabaseProduct.MARIADB);
    }
  }

  @Nested
  final class RelayRules extends RelayContract {
    RelayRules() {
      super(DatabaseProduct.MARIADB);
    }
  }

  @Nested
  final class InboxRules extends InboxContract {
    InboxRules() {
      super(DatabaseProduct.MARIADB);
    }
  }
}
