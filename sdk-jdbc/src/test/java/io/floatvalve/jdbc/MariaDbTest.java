package io.floatvalve.jdbc;

import io.floatvalve.testkit.DatabaseProduct;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;

@Tag("long")
final class MariaDbTest {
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
