package io.floatvalve.jdbc;

import io.floatvalve.testkit.DatabaseProduct;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

@Tag("slow")
final class PostgreSqlTest {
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
