package io.floatvalve.rabbitmq.internal.topology;

import static io.floatvalve.rabbitmq.internal.topology.TimedRequests.TIMEOUT;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Sends the application's declarations to the broker in the order of the calls. While the broker
 * cannot be reached, it stores them and keeps trying, so that an application can start before its
 * broker.
 *
 * <p>On each new connection, it first lets {@link TopologyRestorer} declare again what was declared
 * earlier. Publishers and consumers open their channels only after that. In the background, it also
 * reconnects after the connection has failed, and repeats the declarations that were rejected or
 * got no response. Thread-safe.
 */
public final class DeclarationSender {
  /**
   * Marks a connection as used. Otherwise, a consumer that waits too long for a large topology
   * would close the connection, and the work would begin again.
   */
  private static final AmqpConnection.ConnectionListener IN_USE =
      new AmqpConnection.ConnectionListener() {};

  /** What one call of the application declares or removes. */
  private record Call(Queue<TopologyEntry> unsent, CompletableFuture<Void> done) {}

  private final SharedConnection connections;
  private final Topology topology;
  private final TopologyRestorer restorer;
  // A call stays here until each of its entries is accepted, rejected or left for a later attempt.
  private final Queue<Call> stored = new ConcurrentLinkedQueue<>();
  // Held during I/O, so that no channel is opened before the declarations. Only threads that
  // connect, declare or open a channel take it, never those of the application.
  private final ReentrantLock sendLock = new ReentrantLock();
  private final AtomicBoolean retrying = new AtomicBoolean();
  private volatile @Nullable AmqpConnection restoredOn;

  DeclarationSender(SharedConnection connections, Topology topology, TopologyRestorer restorer) {
    this.connections = connections;
    this.topology = topology;
    this.restorer = restorer;
  }

  /** Stores a call, and waits for the broker's response as long as {@code startup} allows. */
  void submit(List<TopologyEntry> entries, StartupWait startup) {
    if (isRestored() && stored.isEmpty()) {
      startup.brokerAnswered();
    }
    CompletableFuture<Void> done = new CompletableFuture<>();
    stored.add(new Call(new ConcurrentLinkedQueue<>(entries), done));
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
      AmqpConnection connection = connect();
      connection.addListener(IN_USE);
      try {
        restoreIfNew(connection);
        for (Call next = stored.peek(); next != null; next = stored.peek()) {
          send(next, connection);
          stored.remove();
        }
      } finally {
        connection.removeListener(IN_USE);
      }
    } finally {
      sendLock.unlock();
      retryInBackground();
    }
  }

  /** Connects if something must be sent, and gives each address its time for that. */
  void awaitConnectionIfNeeded() {
    if (!isAllSent()) {
      var unused = connections.getFromAnyAddress(TIMEOUT);
    }
  }

  /** A rejected login is thrown to the callers that wait. The other calls stay stored. */
  private AmqpConnection connect() {
    try {
      return connections.get(TIMEOUT);
    } catch (BrokerException e) {
      if (e.kind() != Kind.UNREACHABLE) {
        stored.removeIf(
            each ->
                each.done()
                    .completeExceptionally(
                        BrokerErrors.commandFailure(each.unsent().element().what, e)));
      }
      throw e;
    }
  }

  private boolean isRestored() {
    AmqpConnection connection = restoredOn;
    return connection != null && connection.isUsable();
  }

  private boolean isAllSent() {
    return stored.isEmpty() && (isRestored() || topology.isEmpty());
  }

  private void restoreIfNew(AmqpConnection connection) {
    if (!connection.equals(restoredOn)) {
      restorer.restore(topology.entries(), connection);
      restoredOn = connection;
      connection.clientConnection().addShutdownListener(signal -> retryInBackground());
    }
  }

  private void send(Call call, AmqpConnection connection) {
    for (TopologyEntry next = call.unsent().peek(); next != null; next = call.unsent().peek()) {
      if (!restorer.apply(next, connection, call.done()::completeExceptionally)) {
        return;
      }
      call.unsent().remove();
    }
    call.done().complete(null);
  }

  private boolean needsRetry() {
    return !connections.isClosed() && (!isAllSent() || restorer.hasFailedEntries());
  }

  /** Must be called when an entry may have failed. */
  void retryInBackground() {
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
    try {
      sendStored();
      restorer.retryFailed(connections.get(TIMEOUT));
    } catch (BrokerException e) {
      // The broker cannot be reached, so the caller tries again.
    }
  }
}
