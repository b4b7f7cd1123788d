package io.floatvalve;

import java.time.Duration;
import java.util.List;

/** A connection to a broker, with the publishers and consumers that use it. */
public interface Messaging extends AutoCloseable {
  /** Creates the builder of a publisher to a queue (RabbitMQ) or topic (Pulsar). */
  <T> PublisherBuilder<T> publisher(String destination, Codec<T> codec);

  PublisherBuilder<byte[]> publisher(String destination);

  /** Creates the builder of a consumer of a queue (RabbitMQ) or topic (Pulsar). */
  <T> ConsumerBuilder<T> consumer(String source, Codec<T> codec);

  ConsumerBuilder<byte[]> consumer(String source);

  /**
   * Selects all messages of a dead-letter queue or topic, to list, replay or delete them. Does not
   * wait.
   */
  default DeadLetters deadLetters(String name) {
    throw new UnsupportedOperationException(getClass().getName() + " cannot read dead letters");
  }

  /** Creates a queue or topic if it does not exist. An existing one is not changed. */
  void declare(String name);

  /**
   * Pauses all consumers, and waits for the handlers that are running. Returns false if handlers
   * are still running after the timeout. See {@link MessageConsumer#pause}.
   */
  boolean pause(Duration timeout);

  /** Resumes all consumers after {@link #pause}. */
  void resume();

  /** Returns whether publishers and consumers work. Never waits for the network. */
  Health health();

  /** Describes in plain text the state of each publisher and consumer, and its problems. */
  String explain();

  /**
   * Returns counters, gauges, and the percentiles of the last minute for each latency stage. {@code
   * docs/metrics.md} lists the names, tags and units, which do not change between versions.
   */
  List<Metric> metrics();

  /**
   * Closes consumers, then publishers, then connections. Returns false if handlers are still
   * running or messages are unconfirmed after the timeout.
   */
  boolean close(Duration timeout);

  /** Calls {@link #close(Duration)} with the {@code closeTimeout} of the builder. */
  @Override
  void close();
}
