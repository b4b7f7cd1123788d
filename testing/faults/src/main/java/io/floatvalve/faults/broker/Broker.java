package io.floatvalve.faults.broker;

import io.floatvalve.Messaging;
import java.util.Map;

/** A broker that a run has started for itself. */
public interface Broker extends AutoCloseable {
  /** The subscription of the application. Only Pulsar uses it. */
  String SUBSCRIPTION = "billing";

  /** Takes the messages that a plain client finds. */
  interface Reader {
    void read(byte[] payload, Map<String, ?> headers);
  }

  /** Returns the product, for reports. */
  String name();

  /** Returns the address for a connection without a proxy. */
  String address();

  /** Connects Floatvalve without a proxy, and with all permissions. */
  Messaging connect();

  @Override
  void close();
}
