package io.floatvalve.jdbc;

import io.floatvalve.testkit.DatabaseProduct;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

@Tag("long")
final class MySqlTest {
  @Nested
  final class CallRules extends CallContract {
    CallRules() {
      super(DatabaseProduct.MYSQL);
    }
  }

  @Nested
  final class RelayRules extends RelayContract {
    RelayRules() {
      super(DatabaseProduct.MYSQL);
    }
  }

  @Nested
  final class InboxRules extends InboxContract {
    InboxRules() {
      super(DatabaseProduct.MYSQL);
    }
  }
}
