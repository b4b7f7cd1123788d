package io.floatvalve.simulation.broker;

import java.util.concurrent.CompletableFuture;

/** Sends each message at once, as a plain client without a window does. */
public final class PlainSender {
  private final SimulatedBroker broker;
  private final Connection connection;

  public PlainSender(Network network) {
    broker = network.broker;
    connection = new Connection(network, () -> {});
  }

  /** Returns a future that the confirm completes. */
  public CompletableFuture<Void> send(String queue, int bytes) {
    CompletableFuture<Void> confirm = new CompletableFuture<>();
    synchronized (broker) {
      connection.toBroker(
          bytes,
          () -> connection.confirm(0, connection.store(queue, 0), () -> confirm.complete(null)));
    }
    return confirm;
  }
}
