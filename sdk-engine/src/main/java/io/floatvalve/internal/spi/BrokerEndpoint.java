package io.floatvalve.internal.spi;

import io.floatvalve.Interceptor;
import io.floatvalve.Message;
import java.net.InetSocketAddress;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Tells an interceptor which broker, routing key and subscription a publisher or consumer uses, for
 * example for the attributes of a span.
 *
 * @param destination the address of a publisher; null for a consumer
 */
public record BrokerEndpoint(
    Broker broker, @Nullable Address destination, @Nullable String subscription)
    implements Interceptor.Endpoint {
  /** Returns the interceptor for this endpoint, or null if there is none. */
  public @Nullable Interceptor bind(@Nullable Interceptor interceptor) {
    return interceptor == null
        ? null
        : Objects.requireNonNullElse(interceptor.forEndpoint(this), interceptor);
  }

  @Override
  public String system() {
    return broker.system();
  }

  @Override
  public @Nullable InetSocketAddress server() {
    return broker.server();
  }

  @Override
  public @Nullable String routingKey(Message message) {
    if (destination == null) {
      return message.routingKey();
    }
    return destination.kind() == Address.Kind.TOPIC ? null : destination.routingKeyOf(message);
  }
}
