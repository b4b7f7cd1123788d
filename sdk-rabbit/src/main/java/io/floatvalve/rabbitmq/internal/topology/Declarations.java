package io.floatvalve.rabbitmq.internal.topology;

import com.rabbitmq.client.AMQP;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Changes queues, exchanges and bindings for the application. Each change that the broker accepts
 * enters the {@link Topology}. Thread-safe.
 */
public final class Declarations {
  /** Is notified of declarations for which the application does not wait. */
  public interface Listener {
    /** The broker has refused a declaration. If {@code retried}, it is sent again. */
    default void refused(String what, BrokerException failure, boolean retried) {}

    /** A declaration has succeeded, or is no longer needed. */
    default void resolved(String what) {}
  }

  private final Topology topology = new Topology();
  private final DeclarationSender sender;
  // Unlike the topology, this includes queues whose declaration still waits for the broker.
  private final Map<String, QueueDeclaration> declared = new ConcurrentHashMap<>();

  public Declarations(SharedConnection connections) {
    this.sender = new DeclarationSender(connections, topology);
  }

  public void setListener(Listener listener) {
    sender.setListener(listener);
  }

  /** Returns the application's declaration of a queue, or null if there is none. */
  public @Nullable QueueDeclaration find(String queue) {
    return declared.get(queue);
  }

  public void declareQueueIfMissing(String name, StartupWait startup) {
    QueueDeclaration queue = QueueDeclaration.durable(name, "quorum");
    sender.submit(
        "declare " + queue,
        startup,
        connection -> {
          queue.createIfMissing(connection);
          topology.addIfMissing(queue);
        });
  }

  public void declareQueue(QueueDeclaration queue, StartupWait startup) {
    sender.submit(
        "declare " + queue,
        startup,
        connection -> {
          topology.add(queue.create(connection));
          for (Binding each : queue.bindings()) {
            createBinding(each, connection);
          }
        });
    declared.put(queue.name(), queue);
  }

  public void declareExchangeIfMissing(ExchangeDeclaration exchange, StartupWait startup) {
    sender.submit(
        "declare " + exchange,
        startup,
        connection -> topology.addIfMissing(exchange.createIfMissing(connection)));
  }

  public void declareExchange(ExchangeDeclaration exchange, StartupWait startup) {
    sender.submit(
        "declare " + exchange,
        startup,
        connection -> {
          exchange.create(connection);
          topology.add(exchange);
        });
  }

  public void bind(Binding binding, StartupWait startup) {
    sender.submit(
        "create " + binding,
        startup,
        connection -> {
          if (topology.isLeftToConsumers(binding.queue()) && !exists(connection, binding.queue())) {
            // After an outage, this binding can come before the consumer that restores the queue.
            topology.add(binding);
          } else {
            createBinding(binding, connection);
          }
        });
  }

  private void createBinding(Binding binding, AmqpConnection connection) throws IOException {
    sender.restoreIfSelfDeleting(Address.exchange(binding.exchange(), ""), connection);
    binding.create(connection);
    topology.add(binding);
  }

  public void unbind(Binding binding, StartupWait startup) {
    sender.submit(
        "remove " + binding,
        startup,
        connection -> {
          binding.remove(connection);
          topology.remove(binding);
        });
  }

  public void deleteQueue(String name, StartupWait startup) {
    sender.submit(
        "delete queue '" + name + "'",
        startup,
        connection -> {
          connection.onNewChannel(channel -> channel.queueDelete(name));
          topology.removeQueue(name);
        });
    declared.remove(name);
  }

  public void deleteExchange(String name, StartupWait startup) {
    sender.submit(
        "delete exchange '" + name + "'",
        startup,
        connection -> {
          connection.onNewChannel(channel -> channel.exchangeDelete(name));
          topology.removeExchange(name);
        });
  }

  /** Restores the topology and sends what is stored. Throws if the broker cannot be reached. */
  public void sendStoredDeclarations() {
    sender.sendStored();
  }

  /** Like {@link #sendStoredDeclarations}, but with a timeout, for a thread of the application. */
  public void awaitStoredDeclarations() {
    FutureTask<Boolean> sent = new FutureTask<>(sender::sendStored, true);
    Threads.start("floatvalve-rabbit-declare", sent);
    try {
      sent.get(DeclarationSender.TIMEOUT.toNanos(), TimeUnit.NANOSECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw e.getCause() instanceof BrokerException known
          ? known
          : new BrokerException(Kind.UNREACHABLE, BrokerErrors.detail(e), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new BrokerException(Kind.UNREACHABLE, "interrupted while waiting", e);
    }
  }

  /**
   * Declares the queue of a consumer or the exchange of a publisher again, if it is one that the
   * broker deletes by itself.
   */
  public void restoreIfSelfDeleting(Address address, AmqpConnection connection) throws IOException {
    QueueDeclaration queue = address.kind() == Address.Kind.QUEUE ? find(address.name()) : null;
    if (queue != null && queue.isAutoDelete()) {
      topology.leaveToConsumers(queue.name());
    }
    sender.restoreIfSelfDeleting(address, connection);
  }

  /** Declares a queue and its bindings again, if another client has deleted it. */
  public void restoreIfDeleted(String queue, AmqpConnection connection) throws IOException {
    if (!topology.partsOf(queue).isEmpty() && !exists(connection, queue)) {
      sender.restoreQueue(queue);
    }
  }

  /**
   * Returns whether a queue with this name exists, with any arguments. Returns false if its node
   * has stopped.
   */
  public static boolean exists(AmqpConnection connection, String queue) throws IOException {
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
}
