package io.floatvalve.faults.load;

import io.floatvalve.PublishOutcome;

/**
 * Publishes messages that the SDK would refuse to publish. They have forged headers, control
 * characters in the message id, or empty payloads. Consumers must handle them like any other
 * message. The class uses the client library of the broker directly. It is not thread-safe.
 */
interface HostileClient extends AutoCloseable {
  /**
   * Publishes a message and waits for the confirm. Connects again if the connection was lost.
   *
   * @param variant a number that selects the unusual property of the message
   */
  PublishOutcome.Kind publish(int message, int variant);

  @Override
  void close();
}
