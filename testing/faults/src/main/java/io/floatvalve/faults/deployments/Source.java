package io.floatvalve.faults.deployments;

import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The queue or topic of a service. */
interface Source extends Closeable {
  String name();

  /** Publishes the numbers from {@code from} to {@code to - 1}, and waits for the confirms. */
  void publish(int from, int to) throws Exception;

  Messaging connect();

  /** Starts a consumer of the plain client. */
  Closeable consumePlainly(PlainHandlers handlers) throws Exception;

  /** Returns what the messages share whose order is promised, or null if no order is. */
  @Nullable String sequenceOf(int number);

  /** Returns whether the broker has a message that any instance may take. */
  boolean hasMessageForAnyInstance() throws IOException;

  /** Returns how many restarts a restart loop has. */
  int restarts();

  /** Returns whether the broker has dropped any message so far. */
  default boolean hasDropped() throws IOException {
    return false;
  }

  /** Returns the messages that the broker reports to have dropped at the delivery limit. */
  default List<Integer> dropped() throws Exception {
    return List.of();
  }

  /** Returns how many of them the manual allows, even if the plain client has fewer. */
  default int documentedDrops() {
    return 0;
  }

  void cutConnections();

  /** Removes and records all messages and retries. */
  void drain(Broker.Reader reader) throws Exception;
}
