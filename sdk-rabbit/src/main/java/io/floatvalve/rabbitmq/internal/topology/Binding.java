package io.floatvalve.rabbitmq.internal.topology;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import io.floatvalve.rabbitmq.internal.message.MessageMapper;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** A binding of a queue to an exchange. */
public record Binding(
    String queue, String exchange, String routingKey, Map<String, Object> arguments) {
  /** Checks the application's values. */
  public static Binding of(
      String queue, String exchange, String routingKey, Map<String, ?> arguments) {
    return new Binding(
        AmqpLimits.requireName("queue", queue),
        AmqpLimits.requireName("exchange", exchange),
        AmqpLimits.requireShortString("routingKey", routingKey),
        DeclarationArguments.copyOf(arguments));
  }

  void create(AmqpConnection connection) throws IOException {
    connection.onNewChannel(
        c -> c.queueBind(queue, exchange, routingKey, MessageMapper.toAmqp(arguments)));
  }

  void remove(AmqpConnection connection) throws IOException {
    connection.onNewChannel(
        c -> c.queueUnbind(queue, exchange, routingKey, MessageMapper.toAmqp(arguments)));
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof Binding binding && identity().equals(binding.identity());
  }

  @Override
  public int hashCode() {
    return identity().hashCode();
  }

  private List<Object> identity() {
    return List.of(queue, exchange, routingKey, DeclarationArguments.identity(arguments));
  }

  @Override
  public String toString() {
    return "the binding '"
        + routingKey
        + "' of queue '"
        + queue
        + "' to exchange '"
        + exchange
        + "'";
  }
}
