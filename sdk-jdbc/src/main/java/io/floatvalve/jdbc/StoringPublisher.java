package io.floatvalve.jdbc;

import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.outbox.StandaloneMessage;
import io.floatvalve.internal.publish.DeferredPublisher;
import io.floatvalve.internal.publish.ValueEncoder;
import io.floatvalve.jdbc.internal.relay.RouteWorker;
import io.floatvalve.jdbc.internal.table.RowWriter;
import io.floatvalve.jdbc.internal.table.Sql;
import io.floatvalve.jdbc.internal.transaction.Transactions;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Turns the values of one publisher into rows of the caller's transaction. Thread-safe. */
final class StoringPublisher<T> implements OutboxPublisher<T> {
  private final DeferredPublisher<T> deferred;
  private final ValueEncoder<T> encoder;
  private final RouteWorker worker;
  private final RowWriter writer;
  private final Supplier<Transactions> transactions;

  StoringPublisher(
      DeferredPublisher<T> deferred,
      RouteWorker worker,
      RowWriter writer,
      Supplier<Transactions> transactions) {
    this.deferred = deferred;
    this.encoder = deferred.encoder();
    this.worker = worker;
    this.writer = writer;
    this.transactions = transactions;
  }

  @Override
  public void publish(Connection connection, T value) {
    publish(connection, encoder.encode(value));
  }

  @Override
  public void publish(Connection connection, T value, Consumer<Message.Builder> properties) {
    publish(connection, encoder.encode(value, properties));
  }

  @Override
  public void publish(Connection connection, Message message) {
    store(connection, prepare(Objects.requireNonNull(message, "message")));
  }

  @Override
  public void publishAll(Connection connection, Iterable<? extends T> values) {
    List<StandaloneMessage> messages = new ArrayList<>();
    Objects.requireNonNull(values, "values")
        .forEach(value -> messages.addAll(prepare(encoder.encode(value))));
    store(connection, messages);
  }

  @Override
  public void publish(T value) {
    publish(currentConnection(), value);
  }

  @Override
  public void publish(T value, Consumer<Message.Builder> properties) {
    publish(currentConnection(), value, properties);
  }

  @Override
  public void publish(Message message) {
    publish(currentConnection(), message);
  }

  @Override
  public void publishAll(Iterable<? extends T> values) {
    publishAll(currentConnection(), values);
  }

  private Connection currentConnection() {
    Transactions.Open current = transactions.get().current();
    if (current == null) {
      throw transactions.get().missing(toString());
    }
    return current.connection();
  }

  private List<StandaloneMessage> prepare(Message message) {
    String id = message.messageId();
    Message identified =
        id == null || id.isBlank()
            ? message.toBuilder().messageId(UUID.randomUUID().toString()).build()
            : message;
    return deferred.prepare(identified, worker.publisher());
  }

  private void store(Connection connection, List<StandaloneMessage> messages) {
    Objects.requireNonNull(connection, "connection");
    Transactions.Open current = transactions.get().owning(connection, toString());
    try {
      String refusal = writer.refusal(connection);
      if (refusal != null) {
        throw new IllegalStateException(this + ": " + refusal);
      }
      writer.insert(connection, worker.route(), messages);
    } catch (SQLException e) {
      throw new MessagingException(
          this + ": cannot store a message in the outbox: " + Sql.describe(e), e);
    }
    if (current != null) {
      current.afterCommit(worker.afterCommit());
    } else {
      worker.expect(messages.size());
    }
  }

  @Override
  public String toString() {
    return encoder.publisher();
  }
}
