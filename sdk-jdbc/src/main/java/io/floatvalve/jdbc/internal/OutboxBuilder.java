package io.floatvalve.jdbc.internal;

import io.floatvalve.Messaging;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.base.Bounds;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.internal.transaction.JdbcTransactions;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.time.Duration;
import java.util.Objects;
import javax.sql.DataSource;

/** Collects the settings of an outbox. */
public final class OutboxBuilder implements Outbox.Builder {
  private final DataSource dataSource;
  private final BrokerMessaging messaging;
  private Duration inboxRetention = Duration.ofDays(7);
  private Transactions transactions;

  public OutboxBuilder(DataSource dataSource, Messaging messaging) {
    this.dataSource = Objects.requireNonNull(dataSource, "dataSource");
    if (!(Objects.requireNonNull(messaging, "messaging") instanceof BrokerMessaging own)) {
      throw new IllegalArgumentException(
          "the outbox needs a Messaging that Floatvalve has created, not a wrapper or a mock");
    }
    this.messaging = own;
    this.transactions = new JdbcTransactions(dataSource);
  }

  @Override
  public OutboxBuilder inboxRetention(Duration retention) {
    inboxRetention =
        Bounds.within("inboxRetention", retention, Duration.ofMillis(1), Duration.ofDays(3_650));
    return this;
  }

  /** Lets a framework manage the transactions. */
  public OutboxBuilder transactions(Transactions ofFramework) {
    transactions = ofFramework;
    return this;
  }

  @Override
  public JdbcOutbox build() {
    JdbcOutbox outbox = new JdbcOutbox(dataSource, messaging, transactions, inboxRetention);
    outbox.start();
    return outbox;
  }
}
