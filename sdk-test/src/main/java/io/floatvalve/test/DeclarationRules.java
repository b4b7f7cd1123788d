package io.floatvalve.test;

import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.rabbitmq.internal.topology.Binding;
import io.floatvalve.rabbitmq.internal.topology.ExchangeDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks declarations for the RabbitMQ in memory. It throws for those that RabbitMQ would reject,
 * so that a test fails as production would, and for those that only a real broker supports.
 */
final class DeclarationRules {
  static final String ALTERNATE = "alternate-exchange";

  private static final String TYPE = "x-queue-type";

  /** Arguments of queues with which a broker would deliver other messages than memory does. */
  private static final List<String> WITHOUT_EFFECT =
      List.of("x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority", "x-message-ttl");

  private DeclarationRules() {}

  static void checkNew(QueueDeclaration queue) {
    rejectReserved(queue.name(), queue);
    if (!queue.isClassic() && !type(queue).equals("quorum")) {
      throw needsBroker(queue, type(queue), "classic and quorum queues");
    }
  }

  static void checkNew(ExchangeDeclaration exchange) {
    rejectReserved(exchange.name(), exchange);
    if (!BindingRules.TYPES.contains(exchange.type())) {
      throw needsBroker(exchange, exchange.type(), "direct, fanout, topic and headers exchanges");
    }
  }

  private static BrokerException needsBroker(Object declared, Object type, String supported) {
    return new BrokerException(
        Kind.INVALID,
        "cannot declare %s of type '%s': only %s exist in memory. Test this on a broker"
            .formatted(declared, type, supported),
        null);
  }

  static void rejectReserved(String name, Object subject) {
    if (name.startsWith("amq.")) {
      throw new BrokerException(
          Kind.REFUSED,
          "ACCESS_REFUSED - " + subject + " has the reserved prefix 'amq.'. Use another name",
          null);
    }
  }

  static void check(Binding binding, ExchangeDeclaration source) {
    if (source.type().equals("headers")
        && !BindingRules.MATCH_MODES.contains(BindingRules.matchMode(binding))) {
      throw new BrokerException(
          Kind.INVALID,
          "cannot create " + binding + ": x-match must be one of " + BindingRules.MATCH_MODES,
          null);
    }
  }

  static List<String> argumentsWithoutEffect(QueueDeclaration queue) {
    return WITHOUT_EFFECT.stream().filter(queue.arguments()::containsKey).toList();
  }

  static void requireEquivalent(QueueDeclaration current, QueueDeclaration queue) {
    requireSame(queue, "exclusive", current.flags().exclusive(), queue.flags().exclusive());
    requireSame(queue, "durable", current.flags().durable(), queue.flags().durable());
    requireSame(queue, "auto_delete", current.isAutoDelete(), queue.isAutoDelete());
    requireSame(queue, TYPE, type(current), type(queue));
    Map<String, Object> before = current.arguments();
    Stream.concat(before.keySet().stream(), queue.arguments().keySet().stream())
        .filter(name -> name.startsWith("x-") && !name.equals(TYPE))
        .sorted()
        .forEach(name -> requireSame(queue, name, before.get(name), queue.arguments().get(name)));
  }

  private static Object type(QueueDeclaration queue) {
    return queue.arguments().getOrDefault(TYPE, "classic");
  }

  static void requireEquivalent(ExchangeDeclaration current, ExchangeDeclaration exchange) {
    requireSame(exchange, "type", current.type(), exchange.type());
    requireSame(exchange, "durable", current.durable(), exchange.durable());
    requireSame(exchange, "auto_delete", current.autoDelete(), exchange.autoDelete());
    requireSame(exchange, "internal", current.internal(), exchange.internal());
    requireSame(
        exchange,
        ALTERNATE,
        current.arguments().get(ALTERNATE),
        exchange.arguments().get(ALTERNATE));
  }

  static void requireSame(
      Object declared, String setting, @Nullable Object current, @Nullable Object received) {
    if (!BindingRules.isSame(current, received)) {
      throw new BrokerException(
          Kind.CONFLICT,
          "PRECONDITION_FAILED - inequivalent arg '%s' for %s: received %s but current is %s. Declare it with the settings that it has"
              .formatted(setting, declared, received, current),
          null);
    }
  }
}
