package io.floatvalve.benchmarks.threads;

/** One library, connected to a new queue or topic. */
interface Client {
  /** Publishes a message, and waits for its confirm. */
  void publish(byte[] payload) throws Exception;

  /** Publishes a message, and runs the callback on a thread of the library after a confirm. */
  void publishAsync(byte[] payload, Runnable callback) throws Exception;

  void consume(Runnable handler) throws Exception;

  /** Starts to answer requests, and returns a call that sends one and waits for its reply. */
  default Call openRequester() throws Exception {
    throw new UnsupportedOperationException("only RabbitMQ has requests");
  }

  void close() throws Exception;

  interface Call {
    void run(byte[] payload) throws Exception;
  }
}
