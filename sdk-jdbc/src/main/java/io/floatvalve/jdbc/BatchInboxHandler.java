package io.floatvalve.jdbc;

import io.floatvalve.Delivery;
import java.sql.Connection;
import java.util.List;

/**
 * Handles several messages in one transaction: see {@link Outbox#batchInbox(BatchInboxHandler)}.
 *
 * @since 0.11.0
 */
@FunctionalInterface
public interface BatchInboxHandler<T> {
  /** Handles at least one message. The list has the order of the batch, and no duplicates. */
  void handle(List<Delivery<T>> deliveries, Connection connection) throws Exception;
}
