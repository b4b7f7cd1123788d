package io.floatvalve.jdbc.internal.framework;

import io.floatvalve.BatchHandler;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.internal.inbox.Inbox;
import io.floatvalve.jdbc.internal.table.TableCreation;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.time.Duration;
import java.util.OptionalInt;
import java.util.function.Supplier;
import javax.sql.DataSource;

/** Lets the starter for Spring Boot connect an outbox to the transactions of the application. */
public interface ManagedOutbox {
  /** The builder of each outbox implements this. */
  interface Builder {
    void tableCreation(TableCreation creation);
  }

  DataSource dataSource();

  Messaging messaging();

  /** Also applies to the publishers and the inbox handlers that exist already. */
  void useTransactions(Transactions transactions);

  void setInboxRetention(Duration retention);

  /** Lets the inbox handlers leave some connections to other work. Empty means no limit. */
  void setPoolSize(Supplier<OptionalInt> size);

  /** Returns an inbox handler whose transactions have settings of their own. */
  <T> BatchHandler<T> inbox(Transactions transactions, Inbox.Handler<T> handler);
}
