package io.floatvalve.benchmarks.broker;

import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The brokers of a command. Each starts when it is first needed. Thread-safe. */
public final class Brokers implements Closeable {
  private final int detoursAtOnce;
  private final List<String> pulsarConfiguration;
  private @Nullable Broker rabbit;
  private @Nullable Broker rabbitForAlarms;
  private @Nullable Broker pulsar;

  public Brokers(int detoursAtOnce, List<String> pulsarConfiguration) {
    this.detoursAtOnce = detoursAtOnce;
    this.pulsarConfiguration = pulsarConfiguration;
  }

  public synchronized Broker get(Broker.Kind kind) throws IOException {
    if (kind == Broker.Kind.RABBIT) {
      if (rabbit == null) {
        rabbit = new RabbitBroker();
      }
      return rabbit;
    }
    if (pulsar == null) {
      pulsar = new PulsarBroker(detoursAtOnce, pulsarConfiguration);
    }
    return pulsar;
  }

  /** Returns a second RabbitMQ, whose alarms do not reach the clients of the first one. */
  public synchronized Broker rabbitForAlarms() {
    if (rabbitForAlarms == null) {
      rabbitForAlarms = new RabbitBroker();
    }
    return rabbitForAlarms;
  }

  @Override
  public synchronized void close() throws IOException {
    try {
      if (rabbit != null) {
        rabbit.close();
      }
      if (rabbitForAlarms != null) {
        rabbitForAlarms.close();
      }
    } finally {
      if (pulsar != null) {
        pulsar.close();
      }
    }
  }
}
