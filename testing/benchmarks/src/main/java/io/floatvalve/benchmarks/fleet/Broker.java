package io.floatvalve.benchmarks.fleet;

import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;
import java.util.Locale;

/** A private broker. */
interface Broker extends Closeable {
  enum Kind {
    RABBIT("RabbitMQ", "spring-rabbit"),
    PULSAR("Pulsar", "Pulsar's client");

    final String title;
    final String peer;

    Kind(String title, String peer) {
      this.title = title;
      this.peer = peer;
    }

    /** Returns the name on the command line. */
    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** The queue or topic of one run. A plain client publishes to it. */
  interface Queue extends Closeable {
    void publish(byte[] payload) throws IOException;

    void awaitConfirms() throws Exception;
  }

  /** A proxy for one instance, and the address that leads through it. */
  record Detour(FaultProxy proxy, Address address, Runnable close) {}

  Kind kind();

  Address address();

  Detour openDetour() throws IOException;

  Queue createQueue(String name) throws Exception;
}
