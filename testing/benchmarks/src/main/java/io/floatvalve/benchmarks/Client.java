package io.floatvalve.benchmarks;

/**
 * A client library whose speed is measured. Each implementation follows the documentation of its
 * library.
 */
interface Client extends AutoCloseable {
  /**
   * The maximum number of unconfirmed or unacknowledged messages. Used for libraries that need such
   * a setting.
   */
  int WINDOW = 1_000;

  /** The name of the Pulsar subscription. */
  String SUBSCRIPTION = "benchmark";

  /**
   * Publishes {@code progress.total()} messages, each at its planned time, and waits for the
   * confirms.
   */
  void publish(String queue, byte[] payload, Progress progress) throws Exception;

  /** Consumes {@code progress.total()} messages. */
  void consume(String queue, Progress progress) throws Exception;

  @Override
  void close();

  /** Returns how many messages a run consumes. A very slow client gets fewer than the others. */
  default int messagesToConsume(int usual) {
    return usual;
  }
}
