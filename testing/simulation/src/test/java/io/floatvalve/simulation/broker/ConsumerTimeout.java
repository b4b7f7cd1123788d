package io.floatvalve.simulation.broker;

import io.floatvalve.internal.spi.BrokerLimits;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Closes a channel whose oldest message has been unacknowledged for too long, as RabbitMQ 4.2 does.
 * The monitor of the broker guards it.
 */
final class ConsumerTimeout implements BrokerLimits {
  private record Sent(Received message, double time) {}

  private final SimulatedBroker broker;
  private final Connection channel;
  private final Map<Object, Sent> unacknowledged = new LinkedHashMap<>();
  private boolean watching;
  private boolean timedOut;

  ConsumerTimeout(SimulatedBroker broker, Connection channel) {
    this.broker = broker;
    this.channel = channel;
  }

  void sent(Received message) {
    unacknowledged.put(message.identity(), new Sent(message, World.seconds()));
    if (!watching) {
      check();
    }
  }

  void settled(Received message) {
    unacknowledged.remove(message.identity());
  }

  private void check() {
    synchronized (broker) {
      watching = channel.isOpen() && !unacknowledged.isEmpty();
      if (!watching) {
        return;
      }
      double due = unacknowledged.values().iterator().next().time + broker.rules.consumerTimeout();
      timedOut = World.seconds() >= due;
      if (timedOut) {
        broker.countTimeout(
            unacknowledged.values().stream()
                .mapToInt(each -> each.message.deliveryCount())
                .max()
                .orElseThrow());
        channel.cut();
      } else {
        broker.runAt(due, this::check);
      }
    }
  }

  @Override
  public Duration consumerTimeout() {
    return Duration.ofMillis((long) (broker.rules.consumerTimeout() * 1e3));
  }

  @Override
  public boolean hasTimedOut() {
    return timedOut;
  }

  @Override
  public boolean mayLookBehindRedeliveries() {
    return broker.rules.deliveryLimit() == QueueRules.NO_LIMIT;
  }

  @Override
  public String nearDeliveryLimit() {
    synchronized (broker) {
      return unacknowledged.values().stream()
          .filter(each -> each.message.deliveryCount() >= broker.rules.nearLimit())
          .findFirst()
          .map(each -> each.message.describe() + " is near the delivery limit")
          .orElse(null);
    }
  }

  @Override
  public boolean staysUnsubscribedInPause() {
    return true;
  }
}
