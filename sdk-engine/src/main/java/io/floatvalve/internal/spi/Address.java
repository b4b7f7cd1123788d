package io.floatvalve.internal.spi;

import io.floatvalve.Message;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The address of a RabbitMQ queue or exchange, or of a Pulsar topic. Create it with the static
 * methods, which check the names.
 *
 * @param fixedRoutingKey the routing key that belongs to the address; null for an exchange at which
 *     each message keeps its own
 */
public record Address(Kind kind, String name, @Nullable String fixedRoutingKey) {
  public enum Kind {
    QUEUE,
    /** A RabbitMQ exchange and a routing key. */
    EXCHANGE,
    TOPIC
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

  /**
   * Returns the routing key of an exchange, the name of a queue, or an empty string for a topic.
   */
  public String routingKey() {
    return routingKeyOr("");
  }

  /**
   * Returns the routing key with which a publisher sends a message to this address. A key that the
   * application has set takes precedence over that of an exchange, and a received one does not.
   */
  public String routingKeyOf(Message message) {
    String own = message.routingKey();
    return own != null
            && kind == Kind.EXCHANGE
            && (routingKey().isEmpty() || !MessageAttachment.hasReceivedRoutingKey(message))
        ? own
        : routingKey();
  }

  /** Like {@link #routingKey}, but returns the key of a message if the address has none. */
  public String routingKeyOr(String ofMessage) {
    return Objects.requireNonNullElse(fixedRoutingKey, ofMessage);
  }

  @Override
  public String toString() {
    return switch (kind) {
      case QUEUE -> "queue '" + name + "'";
      case EXCHANGE ->
          "exchange '"
              + name
              + (fixedRoutingKey == null ? "'" : "' with routing key '" + fixedRoutingKey + "'");
      case TOPIC -> "topic '" + name + "'";
    };
  }
}
