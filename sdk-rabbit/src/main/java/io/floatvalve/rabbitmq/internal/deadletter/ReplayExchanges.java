package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.BuiltinExchangeType;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;

/**
 * The exchanges {@code QUEUE.floatvalve-replay}, each of which delivers to one queue whatever the
 * routing key is. Each stays as long as its queue, because a consumer may republish a message to
 * the exchange from which it came. Used by one thread.
 */
final class ReplayExchanges {
  private final AmqpConnection connection;
  private final Map<String, Boolean> bound = new HashMap<>(); // by queue

  ReplayExchanges(AmqpConnection connection) {
    this.connection = connection;
  }

  static String nameFor(String queue) {
    return queue + ".floatvalve-replay";
  }

  /** Returns false if the broker does not allow the exchange of this queue. */
  boolean prepare(String queue) throws IOException {
    Boolean known = bound.get(queue);
    if (known == null) {
      known = AmqpLimits.shortStringError("exchange", nameFor(queue)) == null && bind(queue);
      bound.put(queue, known);
    }
    return known;
  }

  private boolean bind(String queue) throws IOException {
    String exchange = nameFor(queue);
    String error =
        connection.provokeError(
            exchange,
            "bind",
            c -> {
              c.exchangeDeclare(exchange, BuiltinExchangeType.FANOUT, true, true, null);
              if (connection.version().isRabbitMq()) { // Qpid does not know this command
                // It changes nothing, but needs the same permission as publishing.
                c.exchangeUnbind(exchange, exchange, "");
              }
              return c.queueBind(queue, exchange, "");
            });
    if (!error.isEmpty()) {
      connection.provokeError(
          exchange, "delete", c -> c.exchangeDelete(exchange, /* ifUnused= */ true));
    }
    return error.isEmpty();
  }
}
