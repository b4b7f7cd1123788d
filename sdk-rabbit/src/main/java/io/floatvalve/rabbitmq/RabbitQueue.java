package io.floatvalve.rabbitmq;

import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A durable queue to declare, with its arguments and bindings. Immutable. */
public final class RabbitQueue {
  private static final String TYPE = "x-queue-type";

  private record Binding(String exchange, String routingKey) {}

  private final String name;
  private final boolean exclusive;
  private final Map<String, Object> arguments;
  private final List<Binding> bindings;

  private RabbitQueue(
      String name, boolean exclusive, Map<String, Object> arguments, List<Binding> bindings) {
    this.name = AmqpLimits.requireShortString("queue", name);
    this.exclusive = exclusive;
    this.arguments = Map.copyOf(arguments);
    this.bindings = List.copyOf(bindings);
  }

  /** Describes a quorum queue, which is replicated. It suits most applications. */
  public static RabbitQueue quorum(String name) {
    return new RabbitQueue(name, false, Map.of(TYPE, "quorum"), List.of());
  }

  /** Describes a classic queue, which is stored on one node. */
  public static RabbitQueue classic(String name) {
    return new RabbitQueue(name, false, Map.of(TYPE, "classic"), List.of());
  }

  /** Describes a stream, which keeps messages after they were consumed. */
  public static RabbitQueue stream(String name) {
    return new RabbitQueue(name, false, Map.of(TYPE, "stream"), List.of());
  }

  /**
   * Describes a queue that only this connection can use. When the connection is closed or lost, the
   * broker deletes the queue with its messages. After a reconnect, an empty queue is declared.
   */
  public static RabbitQueue exclusive(String name) {
    return new RabbitQueue(name, true, Map.of(), List.of());
  }

  /** Adds an argument, such as {@code x-max-length}. */
  public RabbitQueue argument(String name, Object value) {
    Map<String, Object> all = new HashMap<>(arguments);
    all.put(Objects.requireNonNull(name, "name"), Objects.requireNonNull(value, "value"));
    String refusal = AmqpLimits.tableRefusal("argument", all);
    if (refusal != null) {
      throw new IllegalArgumentException(refusal);
    }
    return new RabbitQueue(this.name, exclusive, all, bindings);
  }

  /** Adds a binding to an exchange that exists. */
  public RabbitQueue bind(String exchange, String routingKey) {
    List<Binding> all = new ArrayList<>(bindings);
    all.add(
        new Binding(
            AmqpLimits.requireShortString("exchange", exchange),
            AmqpLimits.requireShortString("routingKey", routingKey)));
    return new RabbitQueue(name, exclusive, arguments, all);
  }

  String name() {
    return name;
  }

  boolean isExclusive() {
    return exclusive;
  }

  Map<String, Object> arguments() {
    return arguments;
  }

  /** Declares the queue and its bindings. Waits for the broker. */
  void declare(Channel channel) throws IOException {
    channel.queueDeclare(name, !exclusive, exclusive, exclusive, MessageMapper.toAmqp(arguments));
    for (Binding each : bindings) {
      channel.queueBind(name, each.exchange(), each.routingKey());
    }
  }

  @Override
  public String toString() {
    return "queue '" + name + "'";
  }
}
