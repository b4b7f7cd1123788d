package io.floatvalve.internal.spi;

import java.util.Objects;
import org.jspecify.annotations.Nullable;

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
  private final @Nullable String routingKey;

  private Address(Kind kind, String name, @Nullable String routingKey) {
    this.kind = kind;
    this.name = Objects.requireNonNull(name, "name");
    this.routingKey = routingKey;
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
    return new Address(
        Kind.EXCHANGE,
        Objects.requireNonNull(name, "exchange"),
        Objects.requireNonNull(routingKey, "routingKey"));
  }

  /** Creates the address of a RabbitMQ exchange at which each message keeps its routing key. */
  public static Address exchange(String name) {
    return new Address(Kind.EXCHANGE, notEmpty("exchange", name), null);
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
    return routingKeyOr("");
  }

  /** Like {@link #routingKey}, but returns the key of a message if the address has none. */
  public String routingKeyOr(String ofMessage) {
    return Objects.requireNonNullElse(routingKey, ofMessage);
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Address that
        && kind == that.kind
        && name.equals(that.name)
        && Objects.equals(routingKey, that.routingKey);
  }

  @Override
  public int hashCode() {
    return Objects.hash(kind, name, routingKey);
  }

  @Override
  public String toString() {
    return switch (kind) {
      case QUEUE -> "queue '" + name + "'";
      case EXCHANGE ->
          "exchange '"
              + name
              + (routingKey == null ? "'" : "' with routing key '" + routingKey + "'");
      case TOPIC -> "topic '" + name + "'";
    };
  }
}
