package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Sends the application's declarations in order, after the topology was restored. While the broker
 * cannot be reached, this class stores them and keeps trying. Thread-safe.
 */
public final class DeclarationSender {
  public static final Duration TIMEOUT = Duration.ofSeconds(10);

  private record Declaration(
      String what, Topology.Commands commands, CompletableFuture<Void> done) {}

  private final SharedConnection connections;
  private final Topology topology;
  private final TopologyRestorer restorer;
  // A declaration stays here until the broker has answered.
  private final Queue<Declaration> stored = new ConcurrentLinkedQueue<>();
  // Held during I/O, so that no channel is opened before the declarations. Only threads that
  // connect, declare or open a channel take it, never those of the application.
  private final ReentrantLock sendLock = new ReentrantLock();
  private final AtomicBoolean retrying = new AtomicBoolean();
  private volatile Declarations.Listener listener = new Declarations.Listener() {};

  DeclarationSender(SharedConnection connections, Topology topology) {
    this.connections = connections;
    this.topology = topology;
    this.restorer = new TopologyRestorer(topology);
  }

  void setListener(Declarations.Listener listener) {
    this.listener = listener;
  }

  /** Stores a declaration, and waits for the broker's answer as long as {@code startup} allows. */
  void submit(String what, StartupWait startup, Topology.Commands commands) {
    if (restorer.isCurrent() && stored.isEmpty()) {
      startup.brokerAnswered();
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    stored.add(new Declaration(what, commands, done));
    Threads.start(
        "floatvalve-rabbit-declare",
        () -> {
          try {
            sendStored();
          } catch (BrokerException e) {
            // `RabbitBroker`, publishers and consumers report that the broker cannot be reached.
          }
          retryInBackground();
        });
    startup.await(done);
  }

  /** Restores the topology and sends what is stored. Throws if the broker cannot be reached. */
  void sendStored() {
    if (isAllSent()) {
      return;
    }
    sendLock.lock();
    try {
      for (Declaration next = stored.peek(); next != null; next = stored.peek()) {
        send(next);
        stored.remove();
      }
      if (!topology.isEmpty()) {
        restoredConnection();
      }
    } finally {
      sendLock.unlock();
    }
  }

  private boolean isAllSent() {
    return stored.isEmpty() && (restorer.isCurrent() || topology.isEmpty());
  }

  private void send(Declaration next) {
    try {
      next.commands().run(restoredConnection());
      next.done().complete(null);
    } catch (IOException | RuntimeException e) {
      BrokerException failure = BrokerErrors.commandFailure(next.what(), e);
      if (failure.kind() == Kind.UNREACHABLE) {
        throw failure;
      }
      if (!next.done().completeExceptionally(failure) && failure.kind() != Kind.CLOSED) {
        listener.refused(next.what(), failure, false);
      }
    }
  }

  /** Returns the connection. If it is new, restores the topology first. */
  private AmqpConnection restoredConnection() {
    assert sendLock.isHeldByCurrentThread();
    AmqpConnection connection = connections.get(TIMEOUT);
    if (!restorer.isCurrent()) {
      restorer.restoreAll(connection, listener);
      connection.clientConnection().addShutdownListener(signal -> retryInBackground());
      if (restorer.hasMissingParts()) {
        retryInBackground();
      }
    }
    return connection;
  }

  /** Declares a queue or exchange again if it is one that the broker deletes by itself. */
  void restoreIfSelfDeleting(Address address, AmqpConnection connection) throws IOException {
    if (topology.selfDeletingParts(address).isEmpty()) {
      return;
    }
    sendLock.lock();
    try {
      for (Topology.Part part : topology.selfDeletingParts(address)) {
        TopologyRestorer.restore(part, connection);
      }
    } finally {
      sendLock.unlock();
    }
  }

  void restoreQueue(String queue) {
    sendLock.lock();
    try {
      restorer.markMissing(topology.partsOf(queue));
      restorer.restoreMissing(restoredConnection(), listener);
    } finally {
      sendLock.unlock();
    }
    retryInBackground();
  }

  private boolean needsRetry() {
    return !connections.isClosed() && (!isAllSent() || restorer.hasMissingParts());
  }

  private void retryInBackground() {
    if (needsRetry() && retrying.compareAndSet(false, true)) {
      Threads.start(
          "floatvalve-rabbit-declare",
          () -> {
            for (int attempt = 1; needsRetry(); attempt++) {
              Threads.backOff(attempt);
              retry();
            }
            retrying.set(false);
            retryInBackground(); // the connection may have been lost since the last check
          });
    }
  }

  private void retry() {
    sendLock.lock();
    try {
      sendStored();
      restorer.restoreMissing(restoredConnection(), listener);
    } catch (BrokerException e) {
      // The broker cannot be reached, so the caller tries again.
    } finally {
      sendLock.unlock();
    }
  }
}
