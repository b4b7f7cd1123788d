package io.floatvalve.test;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.rabbitmq.internal.topology.Binding;
import io.floatvalve.rabbitmq.internal.topology.ExchangeDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The declared queues, exchanges and bindings of a broker in memory. Thread-safe. */
final class MemoryTopology {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryTopology.class);

  private final Object lock;

  // guarded by lock
  private final Map<String, QueueDeclaration> queues = new HashMap<>();
  private final Map<String, ExchangeDeclaration> exchanges = new HashMap<>();
  private final Set<Binding> bindings = new LinkedHashSet<>();
  // These queues have ended with their last consumer. The next one restores them with their
  // bindings.
  private final Set<String> autoDeleted = new HashSet<>();

  /** {@code lock} is the broker, so that no queue ends between routing and storing a message. */
  MemoryTopology(Object lock) {
    this.lock = lock;
    BindingRules.TYPES.forEach(type -> predeclare("amq." + type, type));
    predeclare("amq.match", "headers");
  }

  private void predeclare(String name, String type) {
    exchanges.put(name, new ExchangeDeclaration(name, type, true, false, false, Map.of()));
  }

  boolean hasQueue(String name) {
    synchronized (lock) {
      return queues.containsKey(name) && !autoDeleted.contains(name);
    }
  }

  QueueType typeOf(String name) {
    synchronized (lock) {
      QueueDeclaration queue = queues.get(name);
      return queue == null ? QueueType.UNKNOWN : QueueProperties.of(queue).type();
    }
  }

  void declare(QueueDeclaration queue) {
    boolean created;
    synchronized (lock) {
      created = declareIfMissing(queue);
      DeclarationRules.requireEquivalent(restore(queue.name()), queue);
      queue.bindings().forEach(this::bind);
    }
    List<String> ignored = DeclarationRules.argumentsWithoutEffect(queue);
    if (created && !ignored.isEmpty()) {
      LOG.warn(
          "The arguments {} of {} have no effect in memory. Test them on a broker.",
          ignored,
          queue);
    }
  }

  /** Returns whether the queue is new. */
  boolean declareIfMissing(QueueDeclaration queue) {
    synchronized (lock) {
      if (hasQueue(queue.name())) {
        return false;
      }
      DeclarationRules.checkNew(queue);
      queues.put(queue.name(), queue);
      autoDeleted.remove(queue.name());
      return true;
    }
  }

  /** Returns a declared queue, which exists again if it was auto-deleted. Throws for any other. */
  QueueDeclaration restore(String name) {
    synchronized (lock) {
      QueueDeclaration queue = queues.get(name);
      if (queue == null) {
        throw MemoryBroker.notFound("queue '" + name + "'");
      }
      autoDeleted.remove(name);
      return queue;
    }
  }

  boolean deleteIfAutoDelete(String name) {
    synchronized (lock) {
      QueueDeclaration queue = queues.get(name);
      return queue != null && queue.isAutoDelete() && autoDeleted.add(name);
    }
  }

  void forgetIfTemporary(String name) {
    synchronized (lock) {
      QueueDeclaration queue = queues.get(name);
      if (queue != null && queue.flags().temporary() && autoDeleted.contains(name)) {
        deleteQueue(name);
      }
    }
  }

  void deleteQueue(String name) {
    synchronized (lock) {
      queues.remove(name);
      autoDeleted.remove(name);
      bindings.removeIf(each -> each.destination().equals(Address.queue(name)));
    }
  }

  void declare(ExchangeDeclaration exchange) {
    synchronized (lock) {
      declareIfMissing(exchange);
      DeclarationRules.requireEquivalent(exchange(exchange.name()), exchange);
    }
  }

  void declareIfMissing(ExchangeDeclaration exchange) {
    synchronized (lock) {
      ExchangeDeclaration current = exchanges.get(exchange.name());
      if (current == null) {
        DeclarationRules.checkNew(exchange);
        exchanges.put(exchange.name(), exchange);
      } else {
        DeclarationRules.requireSame(exchange, "type", current.type(), exchange.type());
      }
    }
  }

  void deleteExchange(String name) {
    DeclarationRules.rejectReserved(name, "exchange '" + name + "'");
    Address address = Address.exchange(name, "");
    synchronized (lock) {
      exchanges.remove(name);
      bindings.removeIf(
          each -> each.source().equals(address) || each.destination().equals(address));
    }
  }

  /** The default exchange, whose name is empty, always exists. */
  void requireExchange(String name) {
    synchronized (lock) {
      if (!name.isEmpty()) {
        var unused = exchange(name);
      }
    }
  }

  private ExchangeDeclaration exchange(String name) {
    assert Thread.holdsLock(lock);
    ExchangeDeclaration exchange = exchanges.get(name);
    if (exchange == null) {
      throw MemoryBroker.notFound("exchange '" + name + "'");
    }
    return exchange;
  }

  void bind(Binding binding) {
    Address destination = binding.destination();
    synchronized (lock) {
      DeclarationRules.check(binding, exchange(binding.source().name()));
      if (destination.kind() == Address.Kind.EXCHANGE) {
        requireExchange(destination.name());
      } else if (!queues.containsKey(destination.name())) {
        throw MemoryBroker.notFound(destination.toString());
      }
      bindings.add(binding);
    }
  }

  void unbind(Binding binding) {
    synchronized (lock) {
      bindings.remove(binding);
    }
  }

  /** Returns the queues that receive a message. Throws if the exchange is missing or internal. */
  Set<String> route(String exchange, List<String> keys, Map<String, Object> headers) {
    synchronized (lock) {
      if (!exchange.isEmpty() && exchange(exchange).internal()) {
        throw new BrokerException(
            BrokerException.Kind.REFUSED,
            "ACCESS_REFUSED - cannot publish to internal exchange '" + exchange + "'",
            null);
      }
      Set<String> found = new LinkedHashSet<>();
      Set<Address> visited = new HashSet<>(); // exchanges can be bound in a cycle
      var pending = new ArrayDeque<>(List.of(Address.exchange(exchange, "")));
      for (Address next = pending.poll(); next != null; next = pending.poll()) {
        if (next.kind() == Address.Kind.QUEUE) {
          found.add(next.name());
        } else if (visited.add(next)) {
          pending.addAll(destinations(next.name(), keys, headers));
        }
      }
      return found;
    }
  }

  private List<Address> destinations(String name, List<String> keys, Map<String, Object> headers) {
    assert Thread.holdsLock(lock);
    if (name.isEmpty()) {
      return keys.stream().filter(this::hasQueue).map(Address::queue).toList();
    }
    ExchangeDeclaration exchange = exchanges.get(name);
    if (exchange == null) {
      return List.of(); // an alternate exchange need not exist
    }
    List<Address> matching =
        bindings.stream()
            .filter(each -> each.source().name().equals(name))
            .filter(each -> BindingRules.matches(exchange.type(), each, keys, headers))
            .map(Binding::destination)
            .filter(each -> each.kind() == Address.Kind.EXCHANGE || hasQueue(each.name()))
            .toList();
    return matching.isEmpty()
            && exchange.arguments().get(DeclarationRules.ALTERNATE) instanceof String alternate
        ? List.of(Address.exchange(alternate, ""))
        : matching;
  }
}
