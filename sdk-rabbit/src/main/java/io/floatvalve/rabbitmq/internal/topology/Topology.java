package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The exchanges, queues and bindings that the application has declared and not removed since.
 * Thread-safe.
 */
final class Topology {
  /** Commands that wait for the broker. */
  interface Commands {
    void run(AmqpConnection connection) throws IOException;
  }

  /**
   * The commands that create one exchange, queue or binding again.
   *
   * @param selfDeleting whether the broker deletes it when it is not used
   */
  record Part(String what, Commands commands, boolean selfDeleting) {}

  private final Map<String, Part> exchanges = new LinkedHashMap<>();
  private final Map<String, Part> queues = new LinkedHashMap<>();
  private final Map<Binding, Part> bindings = new LinkedHashMap<>();
  // Auto-delete queues that have had a consumer. Only a consumer restores them: without one, they
  // would fill for ever.
  private final Set<String> leftToConsumers = new HashSet<>();

  synchronized void add(ExchangeDeclaration exchange) {
    exchanges.put(exchange.name(), part(exchange));
  }

  synchronized void add(QueueDeclaration queue) {
    queues.put(queue.name(), new Part("declare " + queue, queue::create, queue.isSelfDeleting()));
    leftToConsumers.remove(queue.name());
  }

  synchronized void add(Binding binding) {
    bindings.put(binding, new Part("create " + binding, binding::create, false));
  }

  /** Adds an exchange, unless an earlier declaration describes it, perhaps with arguments. */
  synchronized void addIfMissing(ExchangeDeclaration exchange) {
    exchanges.putIfAbsent(exchange.name(), part(exchange));
  }

  synchronized void addIfMissing(QueueDeclaration queue) {
    queues.putIfAbsent(queue.name(), new Part("declare " + queue, queue::createIfMissing, false));
  }

  private static Part part(ExchangeDeclaration exchange) {
    return new Part("declare " + exchange, exchange::create, exchange.autoDelete());
  }

  synchronized void remove(Binding binding) {
    bindings.remove(binding);
  }

  synchronized void removeExchange(String name) {
    exchanges.remove(name);
    bindings.keySet().removeIf(each -> each.exchange().equals(name));
  }

  synchronized void removeQueue(String name) {
    queues.remove(name);
    leftToConsumers.remove(name);
    bindings.keySet().removeIf(each -> each.queue().equals(name));
  }

  synchronized void leaveToConsumers(String queue) {
    leftToConsumers.add(queue);
  }

  synchronized boolean isLeftToConsumers(String queue) {
    return leftToConsumers.contains(queue);
  }

  /** Removes a part that the broker can never accept. */
  synchronized void abandon(Part part) {
    exchanges.values().remove(part);
    queues.values().remove(part);
    bindings.values().remove(part);
  }

  synchronized boolean isEmpty() {
    return exchanges.isEmpty() && queues.isEmpty() && bindings.isEmpty();
  }

  /** Returns what a new connection must declare, in order. */
  synchronized List<Part> parts() {
    List<Part> parts = new ArrayList<>(exchanges.values());
    queues.forEach(
        (name, part) -> {
          if (!leftToConsumers.contains(name)) {
            parts.add(part);
          }
        });
    bindings.forEach(
        (binding, part) -> {
          if (!leftToConsumers.contains(binding.queue())) {
            parts.add(part);
          }
        });
    return parts;
  }

  /** Returns a queue and its bindings; nothing if the application has not declared the queue. */
  synchronized List<Part> partsOf(String queue) {
    Part declared = queues.get(queue);
    if (declared == null) {
      return List.of();
    }
    List<Part> parts = new ArrayList<>(List.of(declared));
    bindings.forEach(
        (binding, part) -> {
          if (binding.queue().equals(queue)) {
            parts.add(part);
          }
        });
    return parts;
  }

  /** Returns what the broker may have deleted by itself with this queue or exchange, in order. */
  synchronized List<Part> selfDeletingParts(Address address) {
    if (address.kind() != Address.Kind.QUEUE) {
      return ifSelfDeleting(exchanges.get(address.name()));
    }
    List<Part> parts = new ArrayList<>(ifSelfDeleting(queues.get(address.name())));
    if (!parts.isEmpty()) {
      bindings.forEach(
          (binding, part) -> {
            if (binding.queue().equals(address.name())) {
              parts.addAll(ifSelfDeleting(exchanges.get(binding.exchange())));
              parts.add(part);
            }
          });
    }
    return parts;
  }

  private static List<Part> ifSelfDeleting(@Nullable Part part) {
    return part != null && part.selfDeleting() ? List.of(part) : List.of();
  }
}
