package io.floatvalve.testkit;

import java.io.IOException;
import java.util.List;

/**
 * Two Pulsar brokers of one cluster, each in its own process.
 *
 * @param first also runs ZooKeeper and the bookie, so the cluster cannot work without it
 * @param second can be killed. The first broker takes over its topics about 15 seconds later
 */
public record PulsarCluster(PulsarNode first, PulsarNode second) implements AutoCloseable {
  /** Starts both brokers, and waits until clients can connect. */
  public static PulsarCluster start() throws IOException {
    String port = "-Dcluster.port=" + FreePorts.find(1).get(0);
    PulsarNode first = PulsarNode.start(List.of(PulsarNode.DEFAULT_DISPATCH), List.of(port));
    try {
      // By default, the topics of a killed broker would be unavailable for 30 seconds.
      List<String> settings =
          List.of(PulsarNode.DEFAULT_DISPATCH, "metadataStoreSessionTimeoutMillis=15000");
      return new PulsarCluster(
          first, PulsarNode.start(settings, List.of(port, "-Dcluster.join=true")));
    } catch (RuntimeException e) {
      first.close();
      throw e;
    }
  }

  /** Returns an address with both brokers. */
  public String serviceUrl() {
    return second.serviceUrl() + "," + first.host() + ":" + first.port();
  }

  @Override
  public void close() {
    second.close();
    first.close();
  }
}
