package io.floatvalve.jdbc;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.DatabaseProduct;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("slow")
final class PostgreSqlTest {
  /** The statistics are of no use, because the table was empty a moment ago. */
  @Test
  void firstReadOfABacklog_sortsNoRows() throws Exception {
    try (TestDatabase database = TestDatabase.withTables(DatabaseProduct.POSTGRESQL);
        InMemoryMessaging messaging = InMemoryMessaging.create()) {
      Outbox outbox = Outbox.create(database.watched, messaging);
      var orders = outbox.open(messaging.publisher("orders"));
      List<String> plans = new CopyOnWriteArrayList<>();
      database.hook =
          sql -> {
            if (sql.startsWith("select id, lane")
                && database.count("floatvalve_outbox") == 20_000) {
              plans.add(String.join("\n", database.column("explain " + sql)));
            }
          };

      outbox.inTransaction(
          connection -> orders.publishAll(Collections.nCopies(20_000, new byte[200])));

      eventually().until(() -> plans.stream().anyMatch(plan -> plan.contains("SubPlan")));
      assertThat(plans).noneMatch(plan -> plan.contains("Sort"));
    }
  }

  @Test
  void errorThatTheWorkHasCaught_failsInTransaction() throws Exception {
    try (TestDatabase database = TestDatabase.withTables(DatabaseProduct.POSTGRESQL);
        InMemoryMessaging messaging = InMemoryMessaging.create()) {
      Outbox.Work<RuntimeException> swallows =
          connection ->
              assertThatThrownBy(() -> TestDatabase.execute(connection, "select 1 / 0"))
                  .isInstanceOf(SQLException.class);
      Outbox outbox = Outbox.create(database.pool, messaging);

      assertThatThrownBy(() -> outbox.inTransaction(swallows)).hasMessageContaining("aborted");
    }
  }

  @Nested
  final class CallRules extends CallContract {
    CallRules() {
      super(DatabaseProduct.POSTGRESQL);
    }
  }

  @Nested
  final class RelayRules extends RelayContract {
    RelayRules() {
      super(DatabaseProduct.POSTGRESQL);
    }
  }

  @Nested
  final class InboxRules extends InboxContract {
    InboxRules() {
      super(DatabaseProduct.POSTGRESQL);
    }
  }
}
