package io.floatvalve.testkit.contract;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.util.List;

/**
 * A real broker for the tests of publishers. Only one thread at a time uses it. If a method throws,
 * the test fails.
 */
public interface PublisherBrokerUnderTest {
  /** Opens a proxy that forwards to the broker. The test closes it. */
  FaultProxy openProxy() throws IOException;

  /** Connects the adapter through a proxy. The test closes the result. */
  Broker connect(FaultProxy proxy);

  /**
   * Creates a queue or topic with a new name. Its messages and their order survive a restart of the
   * broker.
   */
  Address newDestination() throws Exception;

  /**
   * Returns the payloads of all messages in a queue or topic as text, in the order in which they
   * were stored. Called once, after all publishers have finished.
   */
  List<String> stored(Address destination) throws Exception;

  /**
   * Returns whether the client library reconnects automatically and resends unconfirmed messages.
   * If so, a lost connection does not make an outcome unknown, and the broker must drop duplicates.
   */
  boolean resendsByItself();

  /** Returns a message that the adapter refuses without sending it. */
  Message invalid();

  /**
   * Kills the broker, and waits until its process has ended. Only called by {@link
   * PublisherFaultContract}.
   */
  void kill();

  /** Starts the killed broker again, with the same address and data. */
  void restart();
}
