package io.floatvalve.benchmarks.broker;

import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A private broker. */
public interface Broker extends Closeable {
  /** The subscription that each topic is created with. */
  String SUBSCRIPTION = "benchmark";

  enum Kind {
    RABBIT("RabbitMQ", "spring-rabbit"),
    PULSAR("Pulsar", "Pulsar's client");

    public final String title;
    public final String peer;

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
    void publish(@Nullable String key, byte[] payload) throws IOException;

    void awaitConfirms() throws Exception;

    /** Sets a quota for all publishers. Only Pulsar has quotas. */
    void limitPublishRate(int messagesPerSecond);

    /** Reads all messages that are left, including the retries. No consumer may be running. */
    void drain(Consumer<byte[]> reader) throws Exception;
  }

  /** A proxy, and the address that leads through it. */
  record Detour(FaultProxy proxy, Address address, Runnable close) {
    public Detour withRoundTrip(Duration time) {
      for (FaultProxy.Direction each : FaultProxy.Direction.values()) {
        proxy.delay(each, time.dividedBy(2));
      }
      return this;
    }
  }

  Kind kind();

  Address address();

  /** Stops the broker, and starts it again with its data after this time. */
  void restart(Duration downtime) throws InterruptedException;

  /** Raises or clears the memory alarm, for all clients. Only RabbitMQ has one. */
  void setMemoryAlarm(boolean on);

  Detour openDetour() throws IOException;

  /** Frees the space of a closed queue. RabbitMQ's is deleted when it closes. */
  default void delete(String queue) {}

  Queue createQueue(String name, QueueSettings settings) throws Exception;
}
