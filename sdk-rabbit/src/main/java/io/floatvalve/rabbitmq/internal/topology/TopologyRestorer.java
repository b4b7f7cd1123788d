package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Declares a {@link Topology} again on each new connection. The caller must not run two methods at
 * once, apart from those that return a boolean.
 */
final class TopologyRestorer {
  private static final Logger LOG = LoggerFactory.getLogger(TopologyRestorer.class);

  /**
   * Marks a connection as used. Otherwise, a consumer that waits too long for a large topology
   * would close the connection, and the work would begin again.
   */
  private static final AmqpConnection.ConnectionListener IN_USE =
      new AmqpConnection.ConnectionListener() {
        @Override
        public void blocked(String reason) {}

        @Override
        public void unblocked() {}
      };

  private final Topology topology;
  private final Set<Topology.Part> missing = ConcurrentHashMap.newKeySet();
  private final Set<Topology.Part> reported = new HashSet<>();
  private volatile @Nullable AmqpConnection restoredOn;

  TopologyRestorer(Topology topology) {
    this.topology = topology;
  }

  /** Returns whether each part was tried on a connection that is still open. */
  boolean isCurrent() {
    AmqpConnection connection = restoredOn;
    return connection != null && connection.isUsable();
  }

  boolean hasMissingParts() {
    return !missing.isEmpty();
  }

  void markMissing(List<Topology.Part> parts) {
    missing.addAll(parts);
  }

  /** Declares all parts on a new connection. A refused part does not stop the others. */
  void restoreAll(AmqpConnection connection, Declarations.Listener listener) {
    missing.addAll(topology.parts());
    connection.addListener(IN_USE);
    try {
      restoreMissing(connection, listener);
    } finally {
      connection.removeListener(IN_USE);
    }
    restoredOn = connection;
  }

  /** Tries again to declare the parts that have failed, unless the application has removed them. */
  void restoreMissing(AmqpConnection connection, Declarations.Listener listener) {
    Set<Topology.Part> parts = new LinkedHashSet<>(topology.parts());
    missing.retainAll(parts);
    for (Topology.Part part : parts) {
      if (missing.contains(part)) {
        tryToRestore(part, connection, listener);
      }
    }
    for (Topology.Part part : List.copyOf(reported)) {
      if (!missing.contains(part)) {
        reported.remove(part);
        listener.resolved(part.what());
      }
    }
  }

  private void tryToRestore(
      Topology.Part part, AmqpConnection connection, Declarations.Listener listener) {
    try {
      restore(part, connection);
      missing.remove(part);
    } catch (IOException | RuntimeException e) {
      BrokerException failure = BrokerErrors.commandFailure(part.what(), e);
      if (failure.kind() == Kind.INVALID) {
        // Each further attempt would close the connection of the consumers.
        topology.abandon(part);
        reported.remove(part);
        listener.refused(part.what(), failure, false);
      } else if (failure.kind() != Kind.UNREACHABLE
          && !BrokerErrors.isQueueUnavailable(e)
          && reported.add(part)) {
        listener.refused(part.what(), failure, true);
      }
      if (!connection.isUsable()) {
        throw new BrokerException(Kind.UNREACHABLE, String.valueOf(failure.getMessage()), e);
      }
    }
  }

  /** Declares one part. Accepts it if somebody has created it with other settings meanwhile. */
  static void restore(Topology.Part part, AmqpConnection connection) throws IOException {
    try {
      part.commands().run(connection);
    } catch (IOException e) {
      if (BrokerErrors.inequivalentArgument(e) == null) {
        throw e;
      }
      LOG.warn(
          "A declared queue or exchange now has other settings, and is used as it is: {}",
          BrokerErrors.detail(e));
    }
  }
}
