package io.floatvalve.simulation.broker;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** The channel or producer of one publisher, on a connection of its own. */
final class PublisherLink implements PublishLink {
  private static final double RECONNECT_SECONDS = 0.1;

  /** RabbitMQ confirms messages together only if they arrive at about the same time. */
  private static final double GROUP_SECONDS = 0.005;

  private record Sent(long sequence, int partition, Message message) {}

  private final Network network;
  private final SimulatedBroker broker;
  private final boolean pulsar;
  private final String queue;
  private final Listener listener;
  private final List<Sent> buffer = new ArrayList<>();
  private final Set<Sent> unconfirmed = new LinkedHashSet<>();
  private Connection connection;
  private long bufferedBytes;
  private int nextPartition;
  private boolean closed;

  PublisherLink(Network network, String queue, Listener listener) {
    this.network = network;
    this.broker = network.broker;
    this.pulsar = broker.style == SimulatedBroker.Style.PULSAR;
    this.queue = queue;
    this.listener = listener;
    connection = new Connection(network, this::onCut);
  }

  @Override
  public String refusal(Message message) {
    return null;
  }

  @Override
  public boolean sendsImmediately() {
    return pulsar;
  }

  @Override
  public boolean canSendWithoutWaiting(Message message) {
    return true;
  }

  @Override
  public int partition(Message message) {
    return broker.partitions == 1 ? -1 : nextPartition++ % broker.partitions;
  }

  @Override
  public void send(long sequence, Message message) {
    sendTo(Math.max(0, partition(message)), sequence, message);
  }

  @Override
  public void sendTo(int partition, long sequence, Message message) {
    synchronized (broker) {
      Sent sent = new Sent(sequence, partition, message);
      unconfirmed.add(sent);
      if (pulsar) {
        transmit(List.of(sent));
      } else {
        if (bufferedBytes + message.payload().length > GROUP_SECONDS * network.bytesPerSecond) {
          flush();
        }
        buffer.add(sent);
        bufferedBytes += message.payload().length;
      }
    }
  }

  @Override
  public void flush() {
    synchronized (broker) {
      if (!buffer.isEmpty()) {
        transmit(List.copyOf(buffer));
        buffer.clear();
        bufferedBytes = 0;
      }
    }
  }

  private void transmit(List<Sent> group) {
    Connection used = connection;
    used.toBroker(
        group.stream().mapToLong(each -> each.message.payload().length).sum(),
        () -> {
          boolean stored = !broker.full;
          double confirmed = 0;
          for (Sent each : group) {
            if (stored) {
              broker.store(queue, each.message);
            }
            confirmed = used.store(queue, each.partition);
          }
          used.confirm(group.get(0).partition, confirmed, () -> answer(group, stored));
        });
  }

  private void answer(List<Sent> group, boolean stored) {
    group.forEach(unconfirmed::remove);
    network.lastAnswer = World.seconds();
    long last = group.get(group.size() - 1).sequence;
    if (stored) {
      listener.confirmed(last, group.size() > 1, null);
    } else {
      listener.nacked(last, group.size() > 1, null);
    }
  }

  private void onCut() {
    broker.runAt(
        World.seconds(),
        () -> {
          if (!closed && pulsar) {
            listener.disconnected("connection reset");
            reconnectLater();
          } else if (!closed) {
            listener.lost(true, "connection reset");
          }
        });
  }

  private void reconnectLater() {
    broker.runAt(World.seconds() + RECONNECT_SECONDS, this::reconnect);
  }

  private void reconnect() {
    synchronized (broker) {
      if (closed) {
        return;
      }
      if (!network.isUp()) {
        reconnectLater();
        return;
      }
      connection = new Connection(network, this::onCut);
      unconfirmed.forEach(each -> transmit(List.of(each)));
    }
    listener.reconnected();
  }

  @Override
  public void close(Duration timeout) {
    Network.await(timeout, () -> unconfirmed.isEmpty() || !connection.isOpen());
    abort();
  }

  @Override
  public void abort() {
    synchronized (broker) {
      closed = true;
      connection.close();
    }
  }
}
