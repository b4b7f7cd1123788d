package io.floatvalve.benchmarks.flow;

import io.floatvalve.Messaging;
import io.floatvalve.testkit.FaultProxy;
import java.io.Closeable;
import java.io.IOException;

/** The queue or topic of one run. A plain client creates and fills it. */
interface Backlog extends Closeable {
  String SUBSCRIPTION = "flow";

  String name();

  /**
   * Publishes the messages from one number up to, but not including, another. Waits for the broker.
   */
  void publish(int from, int to) throws Exception;

  /**
   * Opens a proxy for the connections that {@link #connect} makes afterwards. It is closed with
   * this backlog.
   */
  FaultProxy openProxy() throws IOException;

  Messaging connect();
}
