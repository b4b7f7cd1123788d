package io.floatvalve.rabbitmq.internal.topology;

import com.rabbitmq.client.AMQP;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import java.io.IOException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Declares a temporary queue under a new name if its own name stays locked after a reconnection. A
 * temporary queue is exclusive, and the broker keeps the exclusive queue of a crashed node until
 * that node returns. Without a replacement, its consumer would receive nothing for that long.
 *
 * <p>If a queue with bindings is still locked after 2 seconds, the replacement gets its bindings
 * and consumers until the next reconnect. The application keeps using the original name, which this
 * class translates. But a message that is published directly to that name does not reach the
 * replacement.
 *
 * <p>Thread-safe.
 */
final class ReplacementQueues {
  private static final Logger LOG = LoggerFactory.getLogger(ReplacementQueues.class);

  /** A broker that has seen the end of the old connection frees the name within moments. */
  private static final long LOCKED_NANOS = 2_000_000_000L;

  private record Locked(AmqpConnection connection, long sinceNanos, @Nullable String replacement) {}

  private final Topology topology;
  private final Map<String, Locked> locked = new ConcurrentHashMap<>();

  ReplacementQueues(Topology topology) {
    this.topology = topology;
  }

  /** Returns the name that the application's queue has on the broker. */
  String nameOf(String queue) {
    Locked state = locked.get(queue);
    return state == null ? queue : Objects.requireNonNullElse(state.replacement(), queue);
  }

  Binding apply(Binding binding) {
    Address to = binding.destination();
    return to.kind() == Address.Kind.QUEUE ? binding.to(Address.queue(nameOf(to.name()))) : binding;
  }

  void forget(String queue) {
    locked.remove(queue);
  }

  /** Declares the queue or its replacement. Each new connection tries the original name first. */
  void create(QueueDeclaration queue, AmqpConnection connection) throws IOException {
    String name = queue.name();
    locked.computeIfPresent(name, (key, state) -> state.connection() == connection ? state : null);
    try {
      queue.named(nameOf(name)).create(connection);
      locked.computeIfPresent(name, (key, state) -> state.replacement() == null ? null : state);
    } catch (IOException e) {
      // Without a binding, no message would reach a replacement.
      if (!BrokerErrors.hasCode(e, AMQP.RESOURCE_LOCKED)
          || !topology.hasBindings(Address.queue(name))
          || !chooseReplacement(queue, connection)) {
        throw e;
      }
      queue.named(nameOf(name)).create(connection);
    }
  }

  private synchronized boolean chooseReplacement(
      QueueDeclaration queue, AmqpConnection connection) {
    long now = System.nanoTime();
    Locked state = locked.computeIfAbsent(queue.name(), key -> new Locked(connection, now, null));
    if (now - state.sinceNanos() < LOCKED_NANOS) {
      return false;
    }
    if (state.replacement() == null) {
      String replacement = queue.anotherTemporaryName();
      locked.put(queue.name(), new Locked(connection, state.sinceNanos(), replacement));
      LOG.warn(
          "The temporary {} is still locked by a lost connection or a crashed node. Floatvalve uses"
              + " the replacement queue '{}' until it reconnects",
          queue,
          replacement);
    }
    return true;
  }
}
