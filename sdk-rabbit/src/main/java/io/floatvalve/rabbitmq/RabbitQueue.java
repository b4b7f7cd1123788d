package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** A queue to declare, with its arguments and bindings. Durable by default. Immutable. */
public final class RabbitQueue {
  private static final String TYPE = "x-queue-type";
  private static final String DELIVERY_LIMIT = "x-delivery-limit";

  private record Flags(boolean durable, boolean exclusive, boolean autoDelete) {
    static final Flags DURABLE = new Flags(true, false, false);
    static final Flags EXCLUSIVE = new Flags(false, true, true);
  }

  private final String name;
  private final Flags flags;
  private final Map<String, Object> arguments;
  private final List<Binding> bindings;

  private RabbitQueue(
      String name, Flags flags, Map<String, Object> arguments, List<Binding> bindings) {
    this.name = AmqpLimits.requireName("queue", name);
    this.flags = flags;
    this.arguments = Map.copyOf(arguments);
    this.bindings = List.copyOf(bindings);
  }

  /** Describes a quorum queue, which is replicated. It suits most applications. */
  public static RabbitQueue quorum(String name) {
    return new RabbitQueue(name, Flags.DURABLE, Map.of(TYPE, "quorum"), List.of());
  }

  /** Describes a classic queue, which is stored on one node. */
  public static RabbitQueue classic(String name) {
    return new RabbitQueue(name, Flags.DURABLE, Map.of(TYPE, "classic"), List.of());
  }

  /** Describes a stream, which keeps messages after they were consumed. */
  public static RabbitQueue stream(String name) {
    return new RabbitQueue(name, Flags.DURABLE, Map.of(TYPE, "stream"), List.of());
  }

  /**
   * Describes a queue that only this connection can use. When the connection is closed or lost, the
   * broker deletes the queue with its messages. After a reconnect, an empty queue is declared.
   */
  public static RabbitQueue exclusive(String name) {
    return new RabbitQueue(name, Flags.EXCLUSIVE, Map.of(), List.of());
  }

  /**
   * Describes an {@linkplain #exclusive exclusive} queue with a unique {@link #name()}: the prefix,
   * a dot and a random part. The name stays the same after a reconnect.
   */
  public static RabbitQueue temporary(String prefix) {
    return exclusive(AmqpLimits.requireName("prefix", prefix) + "." + UUID.randomUUID());
  }

  /**
   * Lets the broker delete the queue with its messages when its last consumer ends or loses its
   * connection. Throws {@link IllegalStateException} unless this is a classic queue.
   */
  public RabbitQueue autoDelete() {
    return withFlags("autoDelete", new Flags(flags.durable(), flags.exclusive(), true));
  }

  /**
   * Lets the broker delete the queue with its messages when it restarts. RabbitMQ has deprecated
   * this, so use it only to match the declaration of another client. Throws {@link
   * IllegalStateException} unless this is a classic queue.
   */
  public RabbitQueue nonDurable() {
    return withFlags("nonDurable", new Flags(false, flags.exclusive(), flags.autoDelete()));
  }

  private RabbitQueue withFlags(String setting, Flags changed) {
    if (!"classic".equals(arguments.getOrDefault(TYPE, "classic"))) {
      throw new IllegalStateException(this + ": " + setting + " needs RabbitQueue.classic");
    }
    return new RabbitQueue(name, changed, arguments, bindings);
  }

  /** Adds an argument, such as {@code x-max-length}. */
  public RabbitQueue argument(String name, Object value) {
    return new RabbitQueue(
        this.name, flags, DeclarationArguments.with(arguments, name, value), bindings);
  }

  /** Adds a binding to an exchange that exists. */
  public RabbitQueue bind(String exchange, String routingKey) {
    List<Binding> all = new ArrayList<>(bindings);
    all.add(Binding.of(name, exchange, routingKey, Map.of()));
    return new RabbitQueue(name, flags, arguments, all);
  }

  /** Returns the name of the queue. */
  public String name() {
    return name;
  }

  List<Binding> bindings() {
    return bindings;
  }

  /** Returns whether the queue ends with its last consumer, as an exclusive queue does. */
  boolean isAutoDelete() {
    return flags.autoDelete();
  }

  boolean isSelfDeleting() {
    return isAutoDelete() || arguments.containsKey("x-expires");
  }

  Map<String, Object> arguments() {
    return arguments;
  }

  /** Declares the queue, without its bindings. Waits for the broker. */
  AMQP.Queue.DeclareOk declare(Channel channel) throws IOException {
    return channel.queueDeclare(
        name,
        flags.durable(),
        flags.exclusive(),
        flags.autoDelete(),
        MessageMapper.toAmqp(arguments));
  }

  /**
   * Declares the queue, and returns it as it is on the broker. Also accepts the queue if {@link
   * #createIfMissing} has created it.
   */
  RabbitQueue create(AmqpConnection connection) throws IOException {
    try {
      connection.onNewChannel(this::declare);
      return this;
    } catch (IOException e) {
      if (arguments.containsKey(DELIVERY_LIMIT)
          || !DELIVERY_LIMIT.equals(BrokerErrors.inequivalentArgument(e))) {
        throw e;
      }
      RabbitQueue unlimited = withoutDeliveryLimit(connection);
      try {
        connection.onNewChannel(unlimited::declare);
      } catch (IOException second) {
        throw DELIVERY_LIMIT.equals(BrokerErrors.inequivalentArgument(second)) ? e : second;
      }
      return unlimited;
    }
  }

  /** Creates the queue without a delivery limit, unless it exists, even on a stopped node. */
  void createIfMissing(AmqpConnection connection) throws IOException {
    try {
      if (!Declarations.exists(connection, name)) {
        connection.onNewChannel(withoutDeliveryLimit(connection)::declare);
      }
    } catch (IOException e) {
      if (!BrokerErrors.isQueueUnavailable(e) && BrokerErrors.inequivalentArgument(e) == null) {
        throw e;
      }
    }
  }

  /**
   * Returns the declaration of a quorum queue without a delivery limit. RabbitMQ 4 has a default
   * limit, and would drop a message after 21 deliveries. The argument -1 switches the limit off.
   * RabbitMQ 3 has no default limit, and would drop messages because of this argument.
   */
  private RabbitQueue withoutDeliveryLimit(AmqpConnection connection) {
    return connection.majorVersion() >= 4 ? argument(DELIVERY_LIMIT, -1) : this;
  }

  @Override
  public String toString() {
    return "queue '" + name + "'";
  }
}
