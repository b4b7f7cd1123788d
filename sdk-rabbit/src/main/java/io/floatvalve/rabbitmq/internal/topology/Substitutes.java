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
 * Replaces temporary queues whose name stays locked. The broker keeps the exclusive queue of a
 * crashed node until that node returns. Thread-safe.
 */
final class Substitutes {
  private static final Logger LOG = LoggerFactory.getLogger(Substitutes.class);

  /** A broker that has seen the end of the old connection frees the name within moments. */
  private static final long LOCKED_NANOS = 2_000_000_000L;

  private record Locked(AmqpConnection connection, long sinceNanos, @Nullable String substitute) {}

  private final Topology topology;
  private final Map<String, Locked> locked = new ConcurrentHashMap<>();

  Substitutes(Topology topology) {
    this.topology = topology;
  }

  /** Returns the name that the application's queue has on the broker. */
  String nameOf(String queue) {
    Locked state = locked.get(queue);
    return state == null ? queue : Objects.requireNonNullElse(state.substitute(), queue);
  }

  Binding apply(Binding binding) {
    Address to = binding.destination();
    return to.kind() == Address.Kind.QUEUE ? binding.to(Address.queue(nameOf(to.name()))) : binding;
  }

  void forget(String queue) {
    locked.remove(queue);
  }

  /** Declares the queue or its substitute. Each new connection tries the original name first. */
  void create(QueueDeclaration queue, AmqpConnection connection) throws IOException {
    String name = queue.name();
    locked.computeIfPresent(name, (key, state) -> state.connection() == connection ? state : null);
    try {
      queue.named(nameOf(name)).create(connection);
      locked.computeIfPresent(name, (key, state) -> state.substitute() == null ? null : state);
    } catch (IOException e) {
      // Without a binding, no message would reach a substitute.
      if (!BrokerErrors.hasCode(e, AMQP.RESOURCE_LOCKED)
          || !topology.hasBindings(Address.queue(name))
          || !chooseSubstitute(queue, connection)) {
        throw e;
      }
      queue.named(nameOf(name)).create(connection);
    }
  }

  private synchronized boolean chooseSubstitute(QueueDeclaration queue, AmqpConnection connection) {
    long now = System.nanoTime();
    Locked state = locked.computeIfAbsent(queue.name(), key -> new Locked(connection, now, null));
    if (now - state.sinceNanos() < LOCKED_NANOS) {
      return false;
    }
    if (state.substitute() == null) {
      String substitute = queue.anotherTemporaryName();
      locked.put(queue.name(), new Locked(connection, state.sinceNanos(), substitute));
      LOG.warn(
          "The broker keeps {} for a lost connection or a crashed node. Until the next reconnect,"
              + " queue '{}' has its bindings and consumers",
          queue,
          substitute);
    }
    return true;
  }
}
