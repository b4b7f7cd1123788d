package io.floatvalve.faults.load;

import io.floatvalve.Event;
import io.floatvalve.Messaging;
import io.floatvalve.faults.broker.Broker;
import io.floatvalve.testkit.FaultProxy;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;

/** The queues of a {@link LoadScenario} on a broker, and the proxies in front of it. */
public abstract class LoadSetup implements AutoCloseable {
  /** The queue or topic to which the test publishes. */
  static final String SOURCE = "orders";

  /** The queue or topic for dead letters. */
  static final String DEAD_LETTERS = "orders.dead";

  /** One for each node. */
  final List<FaultProxy> proxies = new ArrayList<>();

  abstract Broker broker();

  /** Deletes the queues of the previous {@link LoadEpisode}, and creates {@link #SOURCE} again. */
  abstract void createQueues(EpisodeSettings settings) throws Exception;

  /** Connects through a proxy that can interrupt the connections. */
  abstract Messaging connect(Consumer<Event> listener);

  /** Returns the address of the proxy, for an application that runs in another process. */
  abstract String address();

  /** Cuts all connections of the application. */
  void cut(FaultProxy.Cut how) {
    proxies.forEach(proxy -> proxy.cut(how));
  }

  /** Returns the number of open connections of the application. */
  int connections() {
    return proxies.stream().mapToInt(FaultProxy::connections).sum();
  }

  /** Connects a {@link HostileClient} without the proxy. */
  abstract HostileClient connectHostileClient() throws Exception;

  /** Returns all faults. A fault that deletes a queue first records the messages in it. */
  abstract List<Fault> faults(Timeline timeline, Random random);

  /**
   * Records every message that is still in a queue. Uses the client library of the broker and not
   * the SDK, because the SDK is what the test checks.
   */
  abstract void readQueues(Timeline timeline) throws Exception;

  @Override
  public void close() {
    proxies.forEach(FaultProxy::close);
    broker().close();
  }
}
