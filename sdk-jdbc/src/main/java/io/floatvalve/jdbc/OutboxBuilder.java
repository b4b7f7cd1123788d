package io.floatvalve.jdbc;

import io.floatvalve.Messaging;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.jdbc.internal.table.InboxTable;
import io.floatvalve.jdbc.internal.table.TableCreation;
import java.time.Duration;
import java.util.Objects;
import javax.sql.DataSource;

/** Collects the settings of an outbox. */
final class OutboxBuilder implements Outbox.Builder, ManagedOutbox.Builder {
  private final DataSource dataSource;
  private final BrokerMessaging messaging;
  private Duration inboxRetention = Duration.ofDays(7);
  private TableCreation creation = TableCreation.NEVER;

  OutboxBuilder(DataSource dataSource, Messaging messaging) {
    this.dataSource = Objects.requireNonNull(dataSource, "dataSource");
    if (!(Objects.requireNonNull(messaging, "messaging") instanceof BrokerMessaging own)) {
      throw new IllegalArgumentException(
          "the outbox needs a Messaging that Floatvalve has created, not a wrapper or a mock");
    }
    this.messaging = own;
  }

  @Override
  public Outbox.Builder inboxRetention(Duration retention) {
    inboxRetention = InboxTable.checkedRetention(retention);
    return this;
  }

  @Override
  public void tableCreation(TableCreation creation) {
    this.creation = creation;
  }

  @Override
  public Outbox build() {
    JdbcOutbox outbox = new JdbcOutbox(dataSource, messaging, inboxRetention, creation);
    outbox.start();
    return outbox;
  }
}
