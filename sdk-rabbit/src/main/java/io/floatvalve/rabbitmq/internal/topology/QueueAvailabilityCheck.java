package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;

/**
 * Checks in the background whether newly declared or restored classic queues work. Declarations do
 * not wait for the queue itself, so they succeed even if its node is down, and the application
 * would not learn of that.
 *
 * <p>A queue that is unavailable is reported to the listener, and checked again until it works or
 * the application has deleted it. Thread-safe.
 */
final class QueueAvailabilityCheck {
  private final SharedConnection connections;
  private final Topology topology;
  private final QueueProbe probe;
  private final Supplier<DeclarationListener> listener;
  private final Set<TopologyEntry.OfQueue> unchecked = ConcurrentHashMap.newKeySet();
  private final Set<TopologyEntry.OfQueue> reported = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean running = new AtomicBoolean();

  QueueAvailabilityCheck(
      SharedConnection connections,
      Topology topology,
      QueueProbe probe,
      Supplier<DeclarationListener> listener) {
    this.connections = connections;
    this.topology = topology;
    this.probe = probe;
    this.listener = listener;
  }

  void add(TopologyEntry.OfQueue queue) {
    unchecked.add(queue);
    start();
  }

  private boolean hasWork() {
    return !unchecked.isEmpty() && !connections.isClosed();
  }

  private void start() {
    if (hasWork() && running.compareAndSet(false, true)) {
      Threads.start("floatvalve-rabbit-declare", this::checkAll);
    }
  }

  private void checkAll() {
    for (int round = 1; hasWork(); round++) {
      for (TopologyEntry.OfQueue each : List.copyOf(unchecked)) {
        if (!topology.contains(each) || isSettled(each)) {
          unchecked.remove(each);
          if (reported.remove(each)) {
            listener.get().resolved(each.subject.toString());
          }
        }
      }
      if (hasWork()) {
        Threads.backOff(round);
      }
    }
    running.set(false);
    start(); // a queue may have been added since the last check
  }

  private boolean isSettled(TopologyEntry.OfQueue queue) {
    AmqpConnection connection = connections.current();
    if (connection == null || !connection.isUsable()) {
      return false;
    }
    try {
      probe.ask(connection, queue.name());
      return true;
    } catch (IOException | RuntimeException e) {
      if (!BrokerErrors.isQueueUnavailable(e)) {
        return BrokerErrors.closeReason(e) != null && connection.isUsable();
      }
      if (reported.add(queue)) {
        listener
            .get()
            .failed(
                DeclarationListener.Problem.QUEUE_UNAVAILABLE,
                queue.subject.toString(),
                BrokerErrors.commandFailure("use " + queue.subject, e));
      }
      return false;
    }
  }
}
