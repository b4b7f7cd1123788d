package io.floatvalve.rabbitmq;

import java.io.IOException;
import java.util.Map;

/** An exchange to declare, with its flags and arguments. Immutable. */
public final class RabbitExchange {
  private final String name;
  private final String type;
  private final boolean durable;
  private final boolean autoDelete;
  private final boolean internal;
  private final Map<String, Object> arguments;

  private RabbitExchange(
      String name,
      String type,
      boolean durable,
      boolean autoDelete,
      boolean internal,
      Map<String, Object> arguments) {
    this.name = AmqpLimits.requireName("name", name);
    this.type = AmqpLimits.requireName("type", type);
    this.durable = durable;
    this.autoDelete = autoDelete;
    this.internal = internal;
    this.arguments = arguments;
  }

  /**
   * Describes a durable exchange of type direct, fanout, topic or headers, or of a plugin's type.
   */
  public static RabbitExchange of(String name, String type) {
    return new RabbitExchange(name, type, true, false, false, Map.of());
  }

  /** Lets the broker delete the exchange when it restarts. */
  public RabbitExchange nonDurable() {
    return new RabbitExchange(name, type, false, autoDelete, internal, arguments);
  }

  /** Lets the broker delete the exchange when its last binding is removed. */
  public RabbitExchange autoDelete() {
    return new RabbitExchange(name, type, durable, true, internal, arguments);
  }

  /** Lets the exchange receive messages from other exchanges only, not from publishers. */
  public RabbitExchange internal() {
    return new RabbitExchange(name, type, durable, autoDelete, true, arguments);
  }

  /** Adds an argument, such as {@code alternate-exchange}. */
  public RabbitExchange argument(String name, Object value) {
    return new RabbitExchange(
        this.name,
        type,
        durable,
        autoDelete,
        internal,
        DeclarationArguments.with(arguments, name, value));
  }

  /** Returns the name of the exchange. */
  public String name() {
    return name;
  }

  boolean isAutoDelete() {
    return autoDelete;
  }

  void create(AmqpConnection connection) throws IOException {
    connection.onNewChannel(
        c ->
            c.exchangeDeclare(
                name, type, durable, autoDelete, internal, MessageMapper.toAmqp(arguments)));
  }

  /**
   * Creates the exchange, unless one of this name and type exists. Returns it with the flags that
   * it has on the broker, so that its owner can still declare it after it was restored.
   */
  RabbitExchange createIfMissing(AmqpConnection connection) throws IOException {
    try {
      create(connection);
      return this;
    } catch (IOException e) {
      // The broker names the first difference, and compares the type first.
      String difference = BrokerErrors.inequivalentArgument(e);
      if (difference == null || difference.equals("type")) {
        throw e;
      }
      if (difference.equals("durable") && durable) {
        return nonDurable().createIfMissing(connection);
      }
      if (difference.equals("auto_delete") && !autoDelete) {
        return autoDelete().createIfMissing(connection);
      }
      return difference.equals("internal") ? internal() : this;
    }
  }

  @Override
  public String toString() {
    return "exchange '" + name + "'";
  }
}
