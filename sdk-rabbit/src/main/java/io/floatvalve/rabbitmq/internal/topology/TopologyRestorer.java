package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends the entries of a {@link Topology} to the broker: new ones once, and all of them again after
 * a reconnection. An entry that the broker rejects, or to which it does not respond within 10
 * seconds, is reported and tried again later. It does not stop the others, so one bad queue does
 * not keep the consumers of other queues from starting.
 *
 * <p>There are two exceptions. If a new entry is rejected while the application still waits, the
 * application gets the error, and the entry is forgotten. If a queue or exchange was accepted
 * earlier and now has other settings on the broker, it is used as it is, with a warning.
 *
 * <p>All methods that send throw {@link Kind#UNREACHABLE} if the connection fails. Thread-safe.
 */
final class TopologyRestorer {
  private static final Logger LOG = LoggerFactory.getLogger(TopologyRestorer.class);

  /** Each attempt costs a connection, and an error in the broker's log. */
  private static final long INVALID_PAUSE_NANOS = 10_000_000_000L;

  private record Failure(BrokerException cause, long nanos, DeclarationListener.Problem problem) {}

  private final Topology topology;
  private final RiskyDeclarations risky;
  private final QueueAvailabilityCheck watch;
  private final Supplier<DeclarationListener> listener;
  private final TimedRequests<Boolean> requests =
      new TimedRequests<>(
          TimedRequests.TIMEOUT, "the broker answers other requests, but not this one");
  private final Map<TopologyEntry, Failure> failed = new ConcurrentHashMap<>();
  private final Map<TopologyEntry, DeclarationListener.Problem> reported =
      new HashMap<>(); // guarded by this
  // Held during I/O. Declarations can run side by side, but none may overtake a removal.
  private final ReadWriteLock order = new ReentrantReadWriteLock();

  TopologyRestorer(
      Topology topology,
      RiskyDeclarations risky,
      QueueAvailabilityCheck watch,
      Supplier<DeclarationListener> listener) {
    this.topology = topology;
    this.risky = risky;
    this.watch = watch;
    this.listener = listener;
  }

  boolean hasFailedEntries() {
    return !failed.isEmpty();
  }

  /**
   * Sends a new entry and adds it to the topology.
   *
   * @param caller returns whether a caller still waits and receives the broker's error
   * @return false if the caller has received that error. The entry is then forgotten
   */
  boolean apply(TopologyEntry entry, AmqpConnection connection, Predicate<BrokerException> caller) {
    if (entry instanceof TopologyEntry.OfBinding it) {
      restore(topology.selfDeletingEntries(it.binding.source()), connection);
      if (it.binding.destination().kind() != Address.Kind.QUEUE) {
        restore(topology.selfDeletingEntries(it.binding.destination()), connection);
      }
    }
    Lock lock = lockFor(entry);
    lock.lock();
    try {
      BrokerException failure = send(entry, connection);
      if (failure != null && isRefusal(entry, failure) && caller.test(failure)) {
        return false;
      }
      topology.enter(entry);
      record(entry, failure);
      return true;
    } finally {
      lock.unlock();
    }
  }

  private Lock lockFor(TopologyEntry entry) {
    return entry instanceof TopologyEntry.Removal ? order.writeLock() : order.readLock();
  }

  private boolean isRefusal(TopologyEntry entry, BrokerException failure) {
    return failure.isRefusal() && !dependsOnFailedEntry(entry);
  }

  /** Returns whether this is a binding that fails because its queue or exchange does. */
  private boolean dependsOnFailedEntry(TopologyEntry entry) {
    return entry instanceof TopologyEntry.OfBinding it
        && (failureOf(it.binding.source()) != null || failureOf(it.binding.destination()) != null);
  }

  /** Returns why this queue or exchange has failed, or null if it has not. */
  @Nullable BrokerException failureOf(Address address) {
    TopologyEntry entry = topology.find(address);
    Failure failure = entry == null ? null : failed.get(entry);
    return failure == null ? null : failure.cause();
  }

  /** Sends entries of the topology, but leaves those that take long to {@link #retryFailed}. */
  void restore(List<TopologyEntry> entries, AmqpConnection connection) {
    for (TopologyEntry each : entries) {
      Failure last = failed.get(each);
      if (last == null
          || (last.problem() != DeclarationListener.Problem.UNANSWERED && isDue(last))) {
        restore(each, connection);
      }
    }
  }

  void retryFailed(AmqpConnection connection) {
    for (TopologyEntry each : Topology.inOrder(List.copyOf(failed.keySet()))) {
      Failure last = failed.get(each);
      if (last != null && isDue(last)) {
        restore(each, connection);
      }
    }
  }

  private static boolean isDue(Failure last) {
    return last.cause().kind() != Kind.INVALID
        || System.nanoTime() - last.nanos() > INVALID_PAUSE_NANOS;
  }

  private void restore(TopologyEntry entry, AmqpConnection connection) {
    Lock lock = lockFor(entry);
    lock.lock();
    try {
      record(entry, topology.contains(entry) ? send(entry, connection) : null);
    } finally {
      lock.unlock();
    }
  }

  /** Sends an entry for a user that cannot work without it, and that tries again by itself. */
  void restoreOrThrow(TopologyEntry entry, AmqpConnection connection) {
    order.readLock().lock();
    try {
      BrokerException failure = topology.contains(entry) ? send(entry, connection) : null;
      if (failure != null) {
        throw failure;
      }
      record(entry, null);
    } finally {
      order.readLock().unlock();
    }
  }

  /** Returns null if the broker has the entry now. */
  private @Nullable BrokerException send(TopologyEntry entry, AmqpConnection connection) {
    TimedRequests.Request<Boolean> request =
        on -> {
          entry.send(on);
          return true;
        };
    try {
      requests.await(connection, entry, on -> risky.send(on, entry.what, entry.feature(), request));
      entry.accepted = true;
      return null;
    } catch (IOException | RuntimeException e) {
      if (entry.accepted && BrokerErrors.inequivalentArgument(e) != null) {
        LOG.warn(
            "A declared queue or exchange now has other settings, and is used as it is. Change the"
                + " declaration or the broker so that they match: {}",
            BrokerErrors.detail(e));
        return null;
      }
      BrokerException failure = BrokerErrors.commandFailure(entry.what, e);
      if (failure.kind() == Kind.UNREACHABLE || !connection.isUsable()) {
        throw new BrokerException(Kind.UNREACHABLE, String.valueOf(failure.getMessage()), e);
      }
      return failure;
    }
  }

  private synchronized void record(TopologyEntry entry, @Nullable BrokerException failure) {
    if (failure != null) {
      failed.put(entry, new Failure(failure, System.nanoTime(), problemOf(failure)));
    } else {
      failed.remove(entry);
      if (entry instanceof TopologyEntry.Removal) {
        topology.forget(entry);
      } else if (entry instanceof TopologyEntry.OfQueue queue && queue.mayBeOnAnotherNode()) {
        watch.add(queue);
      }
    }
    failed.keySet().removeIf(each -> !topology.contains(each));
    reportResolved();
    Failure current = failed.get(entry);
    if (current != null
        && !dependsOnFailedEntry(entry)
        && reported.put(entry, current.problem()) != current.problem()) {
      listener.get().failed(current.problem(), entry.what, current.cause());
    }
  }

  private void reportResolved() {
    for (TopologyEntry each : List.copyOf(reported.keySet())) {
      if (!failed.containsKey(each)) {
        reported.remove(each);
        listener.get().resolved(each.what);
      }
    }
  }

  private static DeclarationListener.Problem problemOf(BrokerException failure) {
    if (failure.kind() != Kind.UNAVAILABLE) {
      return DeclarationListener.Problem.REFUSED;
    }
    return BrokerErrors.closeReason(failure) == null
        ? DeclarationListener.Problem.UNANSWERED
        : DeclarationListener.Problem.QUEUE_UNAVAILABLE;
  }
}
