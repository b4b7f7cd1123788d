package io.floatvalve.jdbc;

import org.junit.jupiter.api.Nested;

final class H2Test {
  @Nested
  final class CallRules extends CallContract {
    CallRules() {
      super(null);
    }
  }

  @Nested
  final class RelayRules extends RelayContract {
    RelayRules() {
      super(null);
    }
  }

  @Nested
  final class InboxRules extends InboxContract {
    InboxRules() {
      super(null);
    }
  }
}
