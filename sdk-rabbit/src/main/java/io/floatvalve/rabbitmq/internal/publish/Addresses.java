package io.floatvalve.rabbitmq.internal.publish;

import io.floatvalve.internal.spi.Address;
import io.floatvalve.rabbitmq.internal.connection.AmqpLimits;

/** Creates addresses from the application's names. Throws if AMQP does not allow a name. */
public final class Addresses {
  private Addresses() {}

  public static Address queue(String queue) {
    return Address.queue(AmqpLimits.requireShortString("queue", queue));
  }

  public static Address exchange(String exchange, String routingKey) {
    return Address.exchange(
        AmqpLimits.requireShortString("exchange", exchange),
        AmqpLimits.requireShortString("routingKey", routingKey));
  }

  public static Address exchange(String exchange) {
    return Address.exchange(AmqpLimits.requireShortString("exchange", exchange));
  }
}
