package io.floatvalve.testkit.contract;

import io.floatvalve.Message;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.time.Instant;
import java.util.List;

/**
 * A real broker for the tests of consumers. Only one thread at a time uses it. If a method throws,
 * the test fails.
 */
public interface ConsumerBrokerUnderTest extends AutoCloseable {
  /** Opens a proxy that forwards to the broker. The test closes it. */
  FaultProxy openProxy() throws IOException;

  /**
   * Connects the adapter through a proxy. The adapter must detect within 15 seconds that the
   * network has stopped working. The test closes the result.
   */
  Broker connect(FaultProxy proxy);

  /**
   * Creates a queue or topic with a new name. It delivers messages in order. The messages survive a
   * restart of the broker.
   */
  Address newDestination() throws Exception;

  /**
   * Opens a publisher that does not use the proxy and does not combine messages into batches. The
   * test closes it.
   */
  PublisherEngine publisher(Address destination) throws Exception;

  /**
   * Returns default settings for consuming all messages of a queue or topic. Several consumers can
   * share the messages.
   */
  ConsumerSettings from(Address destination);

  /**
   * Returns how many messages in a queue or subscription are not acknowledged. Called after all
   * consumers were closed.
   */
  long unacknowledged(Address destination) throws Exception;

  /**
   * Returns the dead letters of a queue or topic in the order in which they were stored. Does not
   * remove them.
   */
  List<DeadLetter> deadLetters(Address destination) throws Exception;

  /**
   * Returns how many acknowledgements the adapter collects before it sends them together. The
   * broker may deliver this number of messages in addition to the prefetch.
   */
  int largestAckBatch();

  /** Returns whether the broker redelivers unacknowledged messages in their original order. */
  default boolean redeliversInOrder() {
    return true;
  }

  /** Kills the broker, and waits until it has ended. */
  void kill();

  /** Starts the killed broker again, with the same address and data. */
  void restart();

  /** Closes the connections of this object. The tests close everything else that they opened. */
  @Override
  void close();

  /**
   * A dead letter, and the values that Floatvalve has stored in its headers.
   *
   * @param message the message as a consumer of the dead letters would receive it
   * @param attempts how often the message was handled
   * @param reason why the message was dead-lettered
   * @param at when the last attempt failed
   */
  record DeadLetter(Message message, int attempts, String reason, Instant at) {}
}
