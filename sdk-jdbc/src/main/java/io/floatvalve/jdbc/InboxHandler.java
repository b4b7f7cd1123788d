package io.floatvalve.jdbc;

import io.floatvalve.Delivery;
import java.sql.Connection;

/**
 * Handles one message in a transaction: see {@link Outbox#inbox(InboxHandler)}.
 *
 * @since 0.11.0
 */
@FunctionalInterface
public interface InboxHandler<T> {
  /** Handles a message. It must not commit or roll back, and need not close the connection. */
  void handle(Delivery<T> delivery, Connection connection) throws Exception;
}
