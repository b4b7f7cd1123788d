package io.floatvalve.benchmarks.broker;

import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import org.apache.pulsar.client.api.ClientBuilder;
import org.jspecify.annotations.Nullable;

/**
 * Where a client connects.
 *
 * @param listener the listener of Pulsar that advertises a proxy
 */
public record Address(String url, @Nullable String listener) {
  public boolean isPulsar() {
    return url.startsWith("pulsar:");
  }

  /** Creates a client of Floatvalve with its own connection. */
  public Messaging connect() {
    return isPulsar()
        ? PulsarMessaging.builder().serviceUrl(url).client(this::configure).build()
        : RabbitMessaging.create(url);
  }

  public ClientBuilder configure(ClientBuilder client) {
    return listener == null ? client : client.listenerName(listener);
  }
}
