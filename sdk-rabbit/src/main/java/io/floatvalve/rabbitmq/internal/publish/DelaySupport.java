package io.floatvalve.rabbitmq.internal.publish;

import io.floatvalve.internal.event.Printable;
import io.floatvalve.rabbitmq.internal.connection.BrokerVersion;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a message with {@code deliverAfter} may be sent. Only quorum queues of RabbitMQ
 * 4.4 and later hold a message back. All others would deliver it at once, without an error.
 *
 * <p>A message to an exchange, or to a queue of unknown type, is sent, and its consumer warns if it
 * arrives early. Asking the broker for the type would put an error into its log for each publisher,
 * also for those that never delay a message.
 *
 * @param types returns the type of a queue without waiting for the broker
 */
public record DelaySupport(BrokerVersion version, Function<String, QueueType> types) {
  /** The first version that delays messages. */
  public static final BrokerVersion SINCE = new BrokerVersion(4, 4);

  /** Returns why a message to this destination would not be delayed, or null if it may be. */
  @Nullable String refusal(String exchange, String routingKey) {
    if (!version.isAtLeast(SINCE.major(), SINCE.minor())) {
      return refusal(
          version.major() > 0
              ? "the broker is RabbitMQ " + version.major() + "." + version.minor()
              : "the broker reports no version of RabbitMQ");
    }
    return switch (exchange.isEmpty() ? types.apply(routingKey) : QueueType.UNKNOWN) {
      case CLASSIC -> refusal("'" + Printable.text(routingKey) + "' is a classic queue");
      case STREAM -> refusal("'" + Printable.text(routingKey) + "' is a stream");
      case QUORUM, UNKNOWN -> null;
    };
  }

  private static String refusal(String obstacle) {
    return "deliverAfter needs a quorum queue on RabbitMQ 4.4 or later, but "
        + obstacle
        + ". The recipe \"Delay messages on RabbitMQ\" in the manual works without that";
  }
}
