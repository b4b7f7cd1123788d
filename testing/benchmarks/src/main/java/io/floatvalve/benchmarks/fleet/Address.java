package io.floatvalve.benchmarks.fleet;

import org.apache.pulsar.client.api.ClientBuilder;
import org.jspecify.annotations.Nullable;

/**
 * Where an instance connects.
 *
 * @param listener the listener of Pulsar that advertises a proxy
 */
record Address(String url, @Nullable String listener) {
  boolean isPulsar() {
    return url.startsWith("pulsar:");
  }

  ClientBuilder configure(ClientBuilder client) {
    return listener == null ? client : client.listenerName(listener);
  }
}
