package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.StartupWait;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Creates queues and exchanges for the application, in the order in which it declares them. While
 * the broker cannot be reached, this class stores the declarations. It sends them before the next
 * channel is opened. Thread-safe.
 */
final class Declarations {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);

  /** Sends the commands that create a queue or an exchange. */
  private interface DeclareCommands {
    void run(AmqpConnection connection) throws IOException;
  }

  private record Declaration(String what, DeclareCommands commands, CompletableFuture<Void> done) {}

  private final SharedConnection connections;
  private final Queue<Declaration> stored = new ConcurrentLinkedQueue<>();
  // Held during I/O, so that no channel is opened before the declarations. Only threads that
  // connect, declare or open a channel take it, never those of the application.
  private final ReentrantLock sendLock = new ReentrantLock();
  private final Map<String, RabbitQueue> declared = new ConcurrentHashMap<>();
  private volatile BiConsumer<String, BrokerException> onRefused = (what, failure) -> {};

  Declarations(SharedConnection connections) {
    this.connections = connections;
  }

  /**
   * Sets a function that reports refused declarations. It is called only if the application no
   * longer waits for the result.
   *
   * @param listener receives a description of the declaration, and the broker's error
   */
  void onRefused(BiConsumer<String, BrokerException> listener) {
    onRefused = listener;
  }

  /** Returns the application's declaration of a queue, or null if there is none. */
  @Nullable RabbitQueue find(String queue) {
    return declared.get(queue);
  }

  void declareQueueIfMissing(String name, StartupWait startup) {
    RabbitQueue quorum = RabbitQueue.quorum(name);
    declare(
        "declare queue '" + name + "'",
        connection -> {
          if (!exists(connection, name)) {
            createQueueUnlessUnavailable(connection, withoutDeliveryLimit(connection, quorum));
          }
        },
        startup);
  }

  /**
   * Returns the declaration of a quorum queue without a delivery limit. RabbitMQ 4 has a default
   * limit, and would drop a message after 21 deliveries. The argument -1 switches the limit off.
   * RabbitMQ 3 has no default limit, and would drop messages because of this argument.
   */
  private static RabbitQueue withoutDeliveryLimit(AmqpConnection connection, RabbitQueue queue) {
    return connection.majorVersion() >= 4 ? queue.argument("x-delivery-limit", -1) : queue;
  }

  void declareQueue(RabbitQueue queue, StartupWait startup) {
    declare("declare " + queue, connection -> createQueue(connection, queue), startup);
    declared.put(queue.name(), queue);
  }

  void declareExchange(String name, String type, StartupWait startup) {
    declare(
        "declare exchange '" + name + "'",
        connection -> connection.onNewChannel(channel -> channel.exchangeDeclare(name, type, true)),
        startup);
  }

  private static void createQueue(AmqpConnection connection, RabbitQueue queue) throws IOException {
    connection.onNewChannel(
        channel -> {
          queue.declare(channel);
          return true;
        });
  }

  /** Creates a queue. Does nothing if the queue exists on a node that has stopped. */
  private static void createQueueUnlessUnavailable(AmqpConnection connection, RabbitQueue queue)
      throws IOException {
    try {
      createQueue(connection, queue);
    } catch (IOException e) {
      if (!BrokerErrors.isQueueUnavailable(e)) {
        throw e;
      }
    }
  }

  /**
   * Returns whether a queue with this name exists, with any arguments. Returns false if its node
   * has stopped.
   */
  static boolean exists(AmqpConnection connection, String queue) throws IOException {
    try {
      connection.onNewChannel(channel -> channel.queueDeclarePassive(queue));
      return true;
    } catch (IOException e) {
      BrokerErrors.CloseReason closing = BrokerErrors.closeReason(e);
      if (closing != null && closing.code() == AMQP.NOT_FOUND) {
        return false;
      }
      if (closing != null && closing.code() == AMQP.RESOURCE_LOCKED) {
        return true; // the queue exists, and only another connection can use it
      }
      throw e;
    }
  }

  private void declare(String description, DeclareCommands commands, StartupWait startup) {
    CompletableFuture<Void> done = new CompletableFuture<>();
    stored.add(new Declaration(description, commands, done));
    Threads.start("floatvalve-rabbit-declare", this::trySendStoredDeclarations);
    startup.await(done);
  }

  /** Sends the stored declarations. If the broker cannot be reached, they stay stored. */
  private void trySendStoredDeclarations() {
    try {
      sendStoredDeclarations();
    } catch (BrokerException e) {
      // The exception is ignored, because `RabbitBroker` reports to the application that the broker
      // cannot be reached.
    }
  }

  /** Sends the stored declarations. Throws an exception if the broker cannot be reached. */
  void sendStoredDeclarations() {
    if (stored.isEmpty() && !sendLock.isLocked()) {
      return;
    }
    sendLock.lock();
    try {
      for (Declaration next = stored.peek(); next != null; next = stored.peek()) {
        sendDeclaration(next);
        stored.remove();
      }
    } finally {
      sendLock.unlock();
    }
  }

  private void sendDeclaration(Declaration next) {
    try {
      next.commands().run(connections.get(TIMEOUT));
      next.done().complete(null);
    } catch (IOException | RuntimeException e) {
      Kind kind = BrokerErrors.openFailureKind(e);
      if (kind == Kind.UNREACHABLE) {
        throw new BrokerException(kind, "cannot " + next.what() + ": " + BrokerErrors.detail(e), e);
      }
      BrokerException refusal =
          new BrokerException(kind, "cannot " + next.what() + ": " + BrokerErrors.detail(e), e);
      if (!next.done().completeExceptionally(refusal)) {
        onRefused.accept(next.what(), refusal);
      }
    }
  }
}
