package io.floatvalve.jdbc;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.Outages;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.consume.failure.ExceptionRules;
import io.floatvalve.internal.publish.DeferredPublisher;
import io.floatvalve.jdbc.internal.framework.ManagedOutbox;
import io.floatvalve.jdbc.internal.inbox.ConnectionLimit;
import io.floatvalve.jdbc.internal.inbox.Duplicates;
import io.floatvalve.jdbc.internal.inbox.Inbox;
import io.floatvalve.jdbc.internal.inbox.Readers;
import io.floatvalve.jdbc.internal.monitor.Monitor;
import io.floatvalve.jdbc.internal.monitor.OutboxExtension;
import io.floatvalve.jdbc.internal.relay.Relay;
import io.floatvalve.jdbc.internal.relay.RelayEvents;
import io.floatvalve.jdbc.internal.relay.RouteWorker;
import io.floatvalve.jdbc.internal.table.Database;
import io.floatvalve.jdbc.internal.table.InboxTable;
import io.floatvalve.jdbc.internal.table.LeaseTable;
import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Route;
import io.floatvalve.jdbc.internal.table.RowWriter;
import io.floatvalve.jdbc.internal.table.Sql;
import io.floatvalve.jdbc.internal.table.TableCreation;
import io.floatvalve.jdbc.internal.transaction.JdbcTransactions;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/** Creates the parts of an outbox, and is the way in to them. Thread-safe. */
final class JdbcOutbox implements Outbox, ManagedOutbox {
  private static final Duration START_WAIT = Duration.ofSeconds(5);
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(25);

  private final BrokerMessaging messaging;
  private final DataSource dataSource;
  private final RelayEvents events = new RelayEvents();
  private final Duplicates duplicates = new Duplicates();
  private final ConnectionLimit limit = new ConnectionLimit();
  private final Database database;
  private final InboxTable inboxTable;
  private final Relay relay;
  private final OutboxExtension extension;
  private volatile Transactions transactions;

  JdbcOutbox(
      DataSource dataSource,
      BrokerMessaging messaging,
      Duration inboxRetention,
      TableCreation creation) {
    this.dataSource = dataSource;
    this.messaging = messaging;
    this.transactions = new JdbcTransactions(dataSource);
    // Idle threads end, so the pool needs no shutdown.
    Executor threads =
        new ThreadPoolExecutor(
            0,
            Integer.MAX_VALUE,
            2,
            TimeUnit.SECONDS,
            new SynchronousQueue<>(),
            Daemons.factory("floatvalve-outbox"));
    database = new Database(dataSource, creation, threads);
    inboxTable = new InboxTable(database, inboxRetention);
    var table = new OutboxTable(database);
    relay = new Relay(table, new LeaseTable(database), threads, events);
    var monitor = new Monitor(messaging, database, inboxTable, relay, events);
    extension = new OutboxExtension(table, inboxTable, relay, monitor, duplicates, threads);
  }

  void start() {
    try {
      database.connect().orTimeout(START_WAIT.toNanos(), TimeUnit.NANOSECONDS).join();
    } catch (CompletionException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      if (cause instanceof MessagingException unsuitable) {
        throw new MessagingException(String.valueOf(unsuitable.getMessage()), null);
      }
      if (cause instanceof TimeoutException) {
        events.databaseFailed(new SQLException("the database does not answer"));
      } else if (ExceptionRules.matches(List.of(Outages.database(), Outages.network()), cause)) {
        events.databaseFailed(cause);
      } else {
        throw new MessagingException(
            "The outbox cannot use its database: " + Sql.describe(cause), cause);
      }
    }
    messaging.addExtension(extension);
    extension.start();
  }

  @Override
  public <T> OutboxPublisher<T> open(PublisherBuilder<T> publisher) {
    DeferredPublisher<T> deferred = messaging.defer(Objects.requireNonNull(publisher, "publisher"));
    Route route = Route.of(messaging.scope(), deferred.destination());
    RouteWorker worker = relay.open(route, deferred::openRelay);
    String ignored = deferred.settingIgnoredBy(worker.publisher());
    if (ignored != null) {
      throw new IllegalArgumentException(
          "%s: the outbox sends all messages for %s with the settings of its first publisher. Give that one the same %s"
              .formatted(deferred.encoder().publisher(), deferred.destination(), ignored));
    }
    return new StoringPublisher<>(deferred, worker, new RowWriter(database), () -> transactions);
  }

  @Override
  public <E extends Exception> void inTransaction(Work<E> work) throws SQLException, E {
    transactions.<E>run(Objects.requireNonNull(work, "work")::run);
  }

  @Override
  public <T> MessageHandler<T> inbox(InboxHandler<T> handler) {
    return inbox(JdbcOutbox::messageId, handler);
  }

  @Override
  public <T> MessageHandler<T> inbox(
      Function<Delivery<T>, @Nullable String> id, InboxHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    BatchHandler<T> ofOne =
        batchInbox(id, (deliveries, connection) -> handler.handle(deliveries.get(0), connection));
    return delivery -> ofOne.handle(List.of(delivery));
  }

  @Override
  public <T> BatchHandler<T> inbox(Transactions own, Inbox.Handler<T> handler) {
    return new Inbox<>(
        inboxTable,
        () -> own,
        limit,
        new Readers(messaging),
        duplicates,
        JdbcOutbox::messageId,
        handler);
  }

  @Override
  public <T> BatchHandler<T> batchInbox(BatchInboxHandler<T> handler) {
    return batchInbox(JdbcOutbox::messageId, handler);
  }

  @Override
  public <T> BatchHandler<T> batchInbox(
      Function<Delivery<T>, @Nullable String> id, BatchInboxHandler<T> handler) {
    Objects.requireNonNull(handler, "handler");
    return new Inbox<>(
        inboxTable,
        () -> transactions,
        limit,
        new Readers(messaging),
        duplicates,
        id,
        handler::handle);
  }

  @Override
  public DataSource dataSource() {
    return dataSource;
  }

  @Override
  public Messaging messaging() {
    return messaging;
  }

  @Override
  public void useTransactions(Transactions transactions) {
    this.transactions = transactions;
  }

  @Override
  public void setInboxRetention(Duration retention) {
    inboxTable.setRetention(retention);
  }

  @Override
  public void setPoolSize(Supplier<OptionalInt> size) {
    limit.setPoolSize(size);
  }

  private static @Nullable String messageId(Delivery<?> delivery) {
    return delivery.message().messageId();
  }

  @Override
  public void close() {
    boolean unused = extension.closeWithin(CLOSE_TIMEOUT);
    messaging.removeExtension(extension);
  }
}
