package io.floatvalve.jdbc;

import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import java.sql.Connection;
import java.util.function.Consumer;

/**
 * Stores messages in the caller's transaction, so that they are published if it commits. Get one
 * from {@link Outbox#open}. Its methods do not wait for the broker, and so have no outcome. A
 * message without an ID gets a random one. Thread-safe.
 *
 * <p>The methods without a connection join the transaction of the calling thread: that of {@link
 * Outbox#inTransaction}, of an inbox handler, or of Spring if the outbox is a bean.
 *
 * <p>Each method throws {@link IllegalStateException} unless a transaction is open on the outbox's
 * database, {@link PublishException} for a message that is invalid or too large, and {@link
 * MessagingException} if the codec, an interceptor or the database fails. Let these exceptions roll
 * the transaction back.
 *
 * @since 0.11.0
 */
public interface OutboxPublisher<T> {
  /** Stores a value in the open transaction of this connection. */
  void publish(Connection connection, T value);

  /** Stores a value with properties, such as a key or headers. */
  void publish(Connection connection, T value, Consumer<Message.Builder> properties);

  /** Stores a message without encoding it, such as one that was received. */
  void publish(Connection connection, Message message);

  /** Stores values in their order, with few statements. Stores none if one of them is invalid. */
  void publishAll(Connection connection, Iterable<? extends T> values);

  /** Stores a value in the transaction of this thread. */
  void publish(T value);

  /** Stores a value with properties in the transaction of this thread. */
  void publish(T value, Consumer<Message.Builder> properties);

  /** Stores a message in the transaction of this thread. */
  void publish(Message message);

  /** Stores values in the transaction of this thread. */
  void publishAll(Iterable<? extends T> values);
}
