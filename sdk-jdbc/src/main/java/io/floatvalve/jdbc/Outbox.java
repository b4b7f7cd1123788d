package io.floatvalve.jdbc;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.MessageHandler;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.jdbc.internal.table.Schema;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.function.Function;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * Publishes messages as part of a database transaction, and handles received messages once. It
 * works with PostgreSQL, MySQL, MariaDB and H2. Thread-safe.
 *
 * <pre>{@code
 * Outbox outbox = Outbox.create(dataSource, messaging);
 * OutboxPublisher<Order> orders =
 *     outbox.open(messaging.publisher("orders", JsonCodec.of(Order.class)).keyedBy(Order::id));
 *
 * outbox.inTransaction(connection -> orders.publish(connection, order));
 * }</pre>
 *
 * <ol>
 *   <li>A message is published if and only if its transaction commits, and then at least once.
 *   <li>Of two messages with the same destination and key, A first arrives before B if one
 *       transaction has published them in that order, or if A had committed when B was published.
 *   <li>What an {@linkplain #inbox(InboxHandler) inbox handler} does in its transaction happens
 *       once for each message.
 * </ol>
 *
 * <p>Each instance of the application runs a relay, which moves the committed rows to the broker.
 * One instance at a time relays each destination. The outbox borrows up to four connections from
 * the pool, each for a few statements, and holds none while it waits for the broker.
 *
 * <p>With the starter for Spring Boot, each {@code Outbox} bean uses Spring's transactions on its
 * {@code DataSource}. That includes {@link #inTransaction} and the inbox.
 *
 * @since 0.11.0
 */
public interface Outbox extends AutoCloseable {
  /**
   * Creates an outbox, which closes with {@code messaging}. If the database is unreachable, this
   * method returns after at most 5 seconds, and the outbox connects later.
   *
   * @throws MessagingException if a table is missing, or the database is not supported
   */
  static Outbox create(DataSource dataSource, Messaging messaging) {
    return builder(dataSource, messaging).build();
  }

  /** Like {@link #create}, for an outbox with other settings. */
  static Builder builder(DataSource dataSource, Messaging messaging) {
    return new OutboxBuilder(dataSource, messaging);
  }

  /**
   * Creates the tables if one is missing. Several instances may do that at the same time. For
   * Flyway or Liquibase, copy {@code schema-postgresql.sql}, {@code schema-mysql.sql} or {@code
   * schema-h2.sql} from the folder {@code io/floatvalve/jdbc} of this module's jar instead.
   *
   * @throws MessagingException if the database is unreachable, not supported, or denies it
   */
  static void createTables(DataSource dataSource) {
    Schema.create(dataSource);
  }

  /**
   * Returns a publisher that stores its messages in this outbox. Pass a builder of this outbox's
   * {@code Messaging}, without calling its {@code open}.
   *
   * <p>The relay has one publisher for each destination, with the name, {@code timeout}, {@code
   * rateLimit}, {@code maxInFlight}, {@code memoryLimit} and {@code configureProducer} of the first
   * publisher for it. The codec, the key, the routing key and the schema belong to each publisher.
   * No call waits for the broker and no message is given up, so {@code failFast}, {@code
   * blockIfQueueFull}, {@code bestEffort} and {@code resendUnconfirmed} make no difference.
   *
   * @throws IllegalArgumentException if this publisher has a {@code rateLimit} or {@code
   *     configureProducer} that the first one for its destination lacks
   */
  <T> OutboxPublisher<T> open(PublisherBuilder<T> publisher);

  /**
   * Runs work in a transaction, commits, and wakes the relay. Any exception rolls back. Within
   * another such call or an inbox handler, the work joins that transaction, which then cannot
   * commit if the work has thrown.
   */
  <E extends Exception> void inTransaction(Work<E> work) throws SQLException, E;

  /**
   * Returns a handler for {@code ConsumerBuilder.start} that calls yours in a transaction, together
   * with a row for the message's ID. It commits, and then acknowledges. If that row exists, it
   * acknowledges without calling your handler.
   *
   * <p>An exception, {@code retry} and {@code deadLetter} roll back. {@code ack} and {@code
   * discard} take effect after the commit. The commit waits for the confirms of what the handler
   * has passed to a plain publisher.
   *
   * <p>A message without an ID, or with the ID of another payload, is treated like one that cannot
   * be decoded. IDs are remembered for each queue, or for each subscription of a topic or stream.
   */
  <T> MessageHandler<T> inbox(InboxHandler<T> handler);

  /**
   * Like {@link #inbox(InboxHandler)}, for a producer that has the ID in a header or the payload.
   */
  <T> MessageHandler<T> inbox(Function<Delivery<T>, @Nullable String> id, InboxHandler<T> handler);

  /**
   * Like {@link #inbox(InboxHandler)}, for {@code ConsumerBuilder.startBatch}. Your handler gets
   * the new messages of a batch in one transaction. If one of them fails, all roll back, and each
   * is then handled alone.
   */
  <T> BatchHandler<T> batchInbox(BatchInboxHandler<T> handler);

  /** Like {@link #batchInbox(BatchInboxHandler)}, with a function that returns each ID. */
  <T> BatchHandler<T> batchInbox(
      Function<Delivery<T>, @Nullable String> id, BatchInboxHandler<T> handler);

  /**
   * Waits up to 25 seconds until the rows that this outbox has stored are sent, and stops the
   * relay. It never waits for failing rows. {@code Messaging.close} does this too, so call it only
   * if the {@code DataSource} closes first. Publishers can still store messages afterwards, which
   * another instance or the next start will send.
   */
  @Override
  void close();

  /** What {@link #inTransaction} runs. */
  @FunctionalInterface
  interface Work<E extends Exception> {
    /** Does the work. It must not commit or roll back, and need not close the connection. */
    void run(Connection connection) throws SQLException, E;
  }

  /** Configures an {@link Outbox}. Not thread-safe. */
  interface Builder {
    /**
     * Sets how long the inbox remembers a message, from 1 ms to 3,650 days. A duplicate that
     * arrives later is handled again. Default: 7 days.
     */
    Builder inboxRetention(Duration retention);

    /** Creates the outbox: see {@link Outbox#create}. */
    Outbox build();
  }
}
