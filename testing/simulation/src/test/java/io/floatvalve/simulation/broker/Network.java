package io.floatvalve.simulation.broker;

import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.ReceiveSession;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** The network between one instance and the broker. For the engines, it is the adapter. */
public final class Network implements Broker {
  final SimulatedBroker broker;
  final List<Connection> connections = new ArrayList<>();
  double latency = 0.000_2; // in one direction
  double bytesPerSecond = Double.POSITIVE_INFINITY;
  double stalledUntil;
  double lastAnswer;
  private double busyUntil;
  private double deliveringUntil;
  private double downUntil;
  private final List<ConsumerLink> consumers = new ArrayList<>();

  Network(SimulatedBroker broker) {
    this.broker = broker;
  }

  public void setRoundTrip(double seconds) {
    latency = seconds / 2;
  }

  /** Limits the speed at which payloads travel in each direction. */
  public void setSpeed(double bytesPerSecond) {
    this.bytesPerSecond = bytesPerSecond;
  }

  /** Returns when this many bytes arrive at the broker, if they are sent now. */
  double transmit(long bytes) {
    busyUntil = Math.max(busyUntil, World.seconds()) + bytes / bytesPerSecond;
    return busyUntil + latency;
  }

  /** Like {@link #transmit}, from the broker to the instance. */
  double deliver(long bytes) {
    deliveringUntil = Math.max(deliveringUntil, World.seconds()) + bytes / bytesPerSecond;
    return deliveringUntil + latency;
  }

  /** Lets nothing pass for a time. Nothing is lost. */
  public void stall(double seconds) {
    stalledUntil = Math.max(stalledUntil, World.seconds() + seconds);
  }

  /** Resets all connections, and refuses new ones for a time. What was on its way is lost. */
  public void cut(double seconds) {
    synchronized (broker) {
      downUntil = Math.max(downUntil, World.seconds() + seconds);
      List.copyOf(connections).forEach(Connection::cut);
    }
  }

  /** Returns how many messages the broker has sent to this instance, and waits for. */
  public int unacknowledged() {
    synchronized (broker) {
      return consumers.stream().mapToInt(ConsumerLink::unacknowledged).sum();
    }
  }

  /** Returns when a publisher has last received a confirm or nack. */
  public double lastAnswer() {
    return lastAnswer;
  }

  boolean isUp() {
    return World.seconds() >= Math.max(downUntil, stalledUntil);
  }

  @Override
  public String describe() {
    return "a simulated broker";
  }

  @Override
  public boolean copiesPayloads() {
    return broker.style == SimulatedBroker.Style.PULSAR;
  }

  @Override
  public boolean hasQuotas() {
    return broker.style == SimulatedBroker.Style.PULSAR;
  }

  @Override
  public PublishLink openPublish(PublishRequest request, PublishLink.Listener listener) {
    awaitHandshake(request.timeout());
    synchronized (broker) {
      return new PublisherLink(this, request.address().name(), listener);
    }
  }

  @Override
  public ReceiveSession newReceiveSession() {
    return (request, listener) -> {
      awaitHandshake(request.timeout());
      synchronized (broker) {
        ConsumerLink link = new ConsumerLink(this, request, listener);
        consumers.add(link);
        return link;
      }
    };
  }

  private void awaitHandshake(Duration timeout) {
    double answered = World.seconds() + 2 * latency;
    if (!await(timeout, () -> World.seconds() >= Math.max(answered, stalledUntil)) || !isUp()) {
      throw new BrokerException(BrokerException.Kind.UNREACHABLE, "no answer", null);
    }
  }

  /** Returns whether a condition has become true before the timeout or an interrupt. */
  static boolean await(Duration timeout, BooleanSupplier condition) {
    double end = World.seconds() + timeout.toNanos() / 1e9;
    for (double pause = 0.001; !condition.getAsBoolean(); pause *= 1.5) {
      double left = end - World.seconds();
      if (left <= 0 || Thread.currentThread().isInterrupted()) {
        return false;
      }
      LockSupport.parkNanos((long) Math.ceil(Math.min(left, pause) * 1e9));
    }
    return true;
  }

  @Override
  public void close(Duration timeout) {
    synchronized (broker) {
      consumers.forEach(ConsumerLink::end);
      List.copyOf(connections).forEach(Connection::close);
    }
  }
}
