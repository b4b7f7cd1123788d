package io.floatvalve.testkit;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Collectors;

/** A private Pulsar node with several proxies, so that each client can have its own faults. */
public final class PulsarWithProxies implements AutoCloseable {
  private final PulsarNode node;
  private final Queue<Integer> freePorts;

  private PulsarWithProxies(PulsarNode node, List<Integer> ports) {
    this.node = node;
    this.freePorts = new ConcurrentLinkedQueue<>(ports);
  }

  /** Starts a node as {@link PulsarNode#start(List, List)} does, for this many proxies at once. */
  public static PulsarWithProxies start(
      int proxies, List<String> configuration, List<String> jvmOptions) throws IOException {
    List<Integer> ports = FreePorts.find(proxies);
    List<String> all = new ArrayList<>(configuration);
    all.add(
        ports.stream()
            .map(port -> listenerName(port) + ":pulsar://127.0.0.1:" + port)
            .collect(Collectors.joining(",", PulsarNode.MORE_LISTENERS, "")));
    return new PulsarWithProxies(PulsarNode.start(all, jvmOptions), ports);
  }

  /** Returns the {@code listenerName} that clients of the proxy with this port must set. */
  public static String listenerName(int port) {
    return "proxy" + port;
  }

  public PulsarNode node() {
    return node;
  }

  /** Opens a proxy. The caller must pass it to {@link #returnProxy}. */
  public FaultProxy borrowProxy() {
    try {
      return FaultProxy.onPort(node.port(), freePorts.remove());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Closes a proxy, and frees its port for another one. */
  public void returnProxy(FaultProxy proxy) {
    proxy.close();
    freePorts.add(proxy.port());
  }

  @Override
  public void close() {
    node.close();
  }
}
