package io.floatvalve.internal.spi;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The interface between the engine and a broker. The adapters for RabbitMQ and Pulsar implement it.
 * An adapter opens connections and channels, converts messages, and decides what depends on its
 * broker, such as how to change a prefetch. The engine decides the rest. Thread-safe.
 */
public interface Broker {
  /** Returns the broker's product name and address, such as {@code RabbitMQ at localhost:5672}. */
  String describe();

  default BrokerKind kind() {
    return BrokerKind.OTHER;
  }

  /** Returns the kind of broker, as OpenTelemetry names it. */
  default String system() {
    return "floatvalve";
  }

  /** Returns whether the client library can keep a copy of each unconfirmed message. */
  default boolean copiesPayloads() {
    return false;
  }

  /**
   * Returns whether this kind of broker has quotas that it enforces silently, by delaying messages.
   */
  default boolean hasQuotas() {
    return false;
  }

  /** Returns the first configured address, unresolved, or null if there is none. */
  default @Nullable InetSocketAddress server() {
    return null;
  }

  /**
   * Tries each address once, unless there is a connection. Blocks for at most {@code timeout}.
   *
   * @throws BrokerException if no broker accepts a connection
   */
  default void requireConnection(Duration timeout) throws BrokerException {}

  /**
   * Opens a channel for publishing.
   *
   * <p>All publishing channels share one connection. If the connection is not open, this method
   * tries to connect to each address once. This method blocks until the channel is open, but not
   * longer than the request's timeout. Several threads may call this method at the same time. The
   * listener may be called before this method returns.
   *
   * @throws BrokerException if the channel cannot be opened. The text contains the address and the
   *     cause
   */
  PublishLink openPublish(PublishRequest request, PublishLink.Listener listener)
      throws BrokerException;

  /** Returns the session of a new consumer. Does not wait for the network. */
  default ReceiveSession newReceiveSession() {
    return (request, listener) -> {
      throw new BrokerException(
          BrokerException.Kind.INVALID, describe() + " does not support consumers", null);
    };
  }

  /**
   * Closes all connections. Blocks for at most {@code timeout}, even if the network hangs. Further
   * calls have no effect.
   */
  void close(Duration timeout);

  /**
   * The settings of a channel for publishing.
   *
   * @param address the default destination of messages
   * @param generation a number that identifies the publishing channel in this process, at least 1.
   *     It is not the AMQP channel number
   * @param nativeSettings the adapter's own settings, or null
   * @param timeout the maximum time to open the channel
   */
  record PublishRequest(
      Address address, long generation, @Nullable Object nativeSettings, Duration timeout) {}

  /**
   * The settings of a channel for consuming.
   *
   * @param addresses the queue or topic; only Pulsar supports several
   * @param group the name of the Pulsar subscription; null on RabbitMQ
   * @param ordering the order in which messages must be handled. On Pulsar, it determines the
   *     subscription type
   * @param handlers how many handlers may run at once, or fewer if a rate limit cannot keep them
   *     busy
   * @param prefetch the first value for {@link ReceiveLink#setPrefetch}
   * @param maxPrefetch the most messages that wait although they could start
   * @param maxBytes the maximum total payload size of the messages that wait for a handler, in
   *     bytes. The same limit applies separately to the messages in handlers
   * @param unscaledMaxBytes what {@code maxBytes} would be with a large heap
   * @param currentMaxBytes {@code maxBytes}, or more while the consumer has a share of a small heap
   * @param retryDelays the delays between attempts to handle a message, ascending; may be empty
   * @param deadLetter the queue or topic for dead letters, or null
   * @param generation a number that identifies the consuming channel in this process, at least 1.
   *     It is not the AMQP channel number
   * @param nativeSettings the adapter's own settings, or null
   * @param timeout the maximum time to open the channel. On Pulsar, also the maximum time until the
   *     broker confirms a retry or a dead letter
   */
  record ReceiveRequest(
      List<Address> addresses,
      @Nullable String group,
      Ordering ordering,
      int handlers,
      int prefetch,
      int maxPrefetch,
      long maxBytes,
      long unscaledMaxBytes,
      LongSupplier currentMaxBytes,
      List<Duration> retryDelays,
      @Nullable Address deadLetter,
      long generation,
      @Nullable Object nativeSettings,
      Duration timeout) {

    public ReceiveRequest {
      addresses = List.copyOf(addresses);
      retryDelays = List.copyOf(retryDelays);
    }
  }
}
