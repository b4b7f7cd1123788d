package io.floatvalve.testkit.contract;

import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;

/**
 * A real broker for the contracts. Several tests use it at the same time. If a method throws, the
 * test fails.
 */
public interface BrokerUnderTest extends AutoCloseable {
  /** The subscription of all consumers. */
  String SUBSCRIPTION = "s";

  /** Opens a proxy that forwards to the broker. The test closes it. */
  FaultProxy openProxy() throws IOException;

  /**
   * Connects the adapter through a proxy. For the tests of consumers, it must detect within 15
   * seconds that the network has stopped working. The test closes the result.
   */
  Messaging connect(FaultProxy proxy, Timeouts timeouts, List<Consumer<Event>> listeners);

  /**
   * Creates a queue or topic with a new name. It delivers messages in order. The messages survive a
   * restart of the broker.
   */
  String createDestination() throws Exception;

  /**
   * Opens a publisher that does not use the proxy and does not combine messages into batches. The
   * test closes it.
   */
  Publisher<byte[]> publisher(String destination) throws Exception;

  /**
   * Returns the payloads of all messages in a queue or topic as text, in the order in which they
   * were stored. Called once, after all publishers have finished.
   */
  List<String> stored(String destination) throws Exception;

  /**
   * Returns whether the client library reconnects automatically and resends unconfirmed messages.
   * If so, a lost connection does not make an outcome unknown, and the broker must drop duplicates.
   */
  boolean resendsByItself();

  /** Returns a message that the adapter refuses without sending it. */
  Message invalid();

  /** Returns the limit for the size of a payload. */
  int maxMessageBytes();

  /**
   * Returns how many messages in a queue or subscription are not acknowledged. Called after all
   * consumers were closed.
   */
  long unacknowledged(String destination) throws Exception;

  /**
   * Returns the dead letters of a queue or topic in the order in which they were stored. Does not
   * remove them.
   */
  List<DeadLetter> deadLetters(String destination) throws Exception;

  /** Returns whether the broker redelivers unacknowledged messages in their original order. */
  default boolean redeliversInOrder() {
    return true;
  }

  /** Returns whether an ordered consumer looks far ahead only after its first call has ended. */
  default boolean waitsForTheFirstCall() {
    return false;
  }

  /** Returns whether an ordered consumer raises its prefetch to look behind a blocked key. */
  default boolean raisesOrderedPrefetch() {
    return true;
  }

  /**
   * Returns whether the client library asks for more messages only when half of the waiting ones
   * have started.
   */
  default boolean refillsAtHalf() {
    return false;
  }

  /**
   * Returns whether a consumer can learn that it is the only one. It then keeps messages in a
   * pause.
   */
  default boolean countsConsumers() {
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
