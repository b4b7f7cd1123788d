package io.floatvalve.load;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/** A broker that a load test has started for itself, and the faults that the test can cause. */
interface TestBroker extends AutoCloseable {
  /** The queue or topic to which the test publishes. */
  String SOURCE = "orders";

  /** The queue or topic for dead letters. */
  String DEAD_LETTERS = "orders.dead";

  /** The name of the subscription. Only Pulsar uses it. */
  String SUBSCRIPTION = "billing";

  /** Deletes the queues of the previous {@link Episode}, and creates {@link #SOURCE} again. */
  void createQueues(EpisodeSettings settings) throws Exception;

  /** Connects through a proxy that can interrupt the connections. */
  Messaging connect(Consumer<Event> listener);

  /** Returns the address of the proxy, for an application that runs in another process. */
  String address();

  /** Resets all connections that go through the proxy. */
  void resetConnections();

  /** Returns the number of open connections that go through the proxy. */
  int connections();

  /** Connects a {@link HostileClient} without the proxy. */
  HostileClient connectHostileClient() throws Exception;

  /** Returns all faults. A fault that deletes a queue first records the messages in it. */
  List<Fault> faults(MessageRecords records, Random random);

  /**
   * Records every message that is still in a queue. Uses the client library of the broker and not
   * the SDK, because the SDK is what the test checks.
   */
  void readQueues(MessageRecords records) throws Exception;

  @Override
  void close();
}
