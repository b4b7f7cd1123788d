package io.floatvalve.internal.spi;

import java.util.Objects;

/** The address of a RabbitMQ queue or exchange, or of a Pulsar topic. Immutable. */
public final class Address {
  public enum Kind {
    QUEUE,
    /** A RabbitMQ exchange and a routing key. */
    EXCHANGE,
    TOPIC
  }

  private final Kind kind;
  private final String name;
  private final String routingKey;

  private Address(Kind kind, String name, String routingKey) {
    this.kind = kind;
    this.name = Objects.requireNonNull(name, "name");
    this.routingKey = Objects.requireNonNull(routingKey, "routingKey");
  }

  /** Creates the address of a RabbitMQ queue. */
  public static Address queue(String name) {
    return new Address(Kind.QUEUE, notEmpty("queue", name), name);
  }

  /**
   * Creates the address of a RabbitMQ exchange.
   *
   * @param name the name of the exchange; empty for the default exchange
   * @param routingKey the default routing key; may be empty
   */
  public static Address exchange(String name, String routingKey) {
    return new Address(Kind.EXCHANGE, Objects.requireNonNull(name, "exchange"), routingKey);
  }

  /**
   * Creates the address of a Pulsar topic.
   *
   * @param name a short name ({@code orders}) or a full one ({@code
   *     persistent://tenant/namespace/orders})
   */
  public static Address topic(String name) {
    return new Address(Kind.TOPIC, notEmpty("topic", name), "");
  }

  private static String notEmpty(String what, String name) {
    if (Objects.requireNonNull(name, what).isEmpty()) {
      throw new IllegalArgumentException(what + " name must not be empty");
    }
    return name;
  }

  public Kind kind() {
    return kind;
  }

  public String name() {
    return name;
  }

  /**
   * Returns the routing key of an exchange, the name of a queue, or an empty string for a topic.
   */
  public String routingKey() {
    return routingKey;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Address that
        && kind == that.kind
        && name.equals(that.name)
        && routingKey.equals(that.routingKey);
  }

  @Override
  public int hashCode() {
    return Objects.hash(kind, name, routingKey);
  }

  @Override
  public String toString() {
    return switch (kind) {
      case QUEUE -> "queue '" + name + "'";
      case EXCHANGE -> "exchange '" + name + "' with routing key '" + routingKey + "'";
      case TOPIC -> "topic '" + name + "'";
    };
  }
}
