package io.floatvalve.simulation.broker;

import io.floatvalve.simulation.time.World;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Queue;

/** A TCP connection. Callers hold the monitor of the broker. */
final class Connection {
  /** How many messages the broker reads at once. It checks their quota only afterwards. */
  private static final int READ_MESSAGES = 500;

  private final Network network;
  private final SimulatedBroker broker;
  private final Runnable onCut;
  private final Line toBroker = new Line();
  private final Line toClient = new Line();
  private final Map<Integer, Line> confirms = new HashMap<>(); // for each partition
  private double quotaPaidAt;
  private boolean open = true;

  Connection(Network network, Runnable onCut) {
    this.network = network;
    this.broker = network.broker;
    this.onCut = onCut;
    network.connections.add(this);
  }

  /** Runs a task at the broker, with its monitor, after the latency. */
  void toBroker(Runnable task) {
    toBroker(0, task);
  }

  /** Like {@link #toBroker(Runnable)}, when this many bytes have arrived. */
  void toBroker(long bytes, Runnable task) {
    toBroker.add(network.transmit(bytes), () -> runLocked(task));
  }

  /** Runs a task in the client, without the monitor, after the latency. */
  void toClient(Runnable task) {
    toClient(0, task);
  }

  /** Like {@link #toClient(Runnable)}, when this many bytes have arrived. */
  void toClient(long bytes, Runnable task) {
    toClient.add(network.deliver(bytes), task);
  }

  /** Called at the broker for a message that it has read. Returns when the message is confirmed. */
  double store(String queue, int partition) {
    quotaPaidAt = Math.max(quotaPaidAt, broker.chargeQuota(queue));
    return broker.confirmTime(partition);
  }

  /** Runs a task in the client after this time, and after the earlier ones of the partition. */
  void confirm(int partition, double time, Runnable task) {
    confirms
        .computeIfAbsent(partition, unused -> new Line())
        .add(time, () -> runLocked(() -> toClient(task)));
  }

  private void runLocked(Runnable task) {
    synchronized (broker) {
      if (open) {
        task.run();
      }
    }
  }

  boolean isOpen() {
    return open;
  }

  void cut() {
    if (open) {
      close();
      onCut.run();
    }
  }

  void close() {
    open = false;
    network.connections.remove(this);
  }

  private record Packet(double due, Runnable task) {}

  /** Runs tasks in order, each at its time or later. */
  private final class Line {
    private final Queue<Packet> packets = new ArrayDeque<>();
    private boolean scheduled;

    void add(double due, Runnable task) {
      packets.add(new Packet(due, task));
      scheduleNext();
    }

    private void scheduleNext() {
      if (open && !scheduled && !packets.isEmpty()) {
        scheduled = true;
        double allowed = Math.max(network.stalledUntil, this == toBroker ? quotaPaidAt : 0);
        broker.runAt(Math.max(packets.element().due, allowed), this::runDue);
      }
    }

    private void runDue() {
      Packet next;
      for (int i = 0; i < READ_MESSAGES && (next = takeDue()) != null; i++) {
        next.task.run();
      }
      synchronized (broker) {
        scheduled = false;
        scheduleNext();
      }
    }

    private Packet takeDue() {
      synchronized (broker) {
        boolean due =
            !packets.isEmpty()
                && Math.max(packets.element().due, network.stalledUntil) <= World.seconds();
        return open && due ? packets.remove() : null;
      }
    }
  }
}
