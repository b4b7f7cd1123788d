package io.floatvalve.rabbitmq.internal.delivery;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import io.floatvalve.rabbitmq.internal.connection.CollectorGuard;
import io.floatvalve.rabbitmq.internal.connection.DeliveryFailureListener;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The default consumer of a channel. RabbitMQ's client does not know a tag that has subscribed
 * without waiting for the response, so this class finds its consumer. Thread-safe.
 */
public final class UnregisteredTags extends DefaultConsumer
    implements DeliveryFailureListener, CollectorGuard.UnknownTags {
  private final Map<String, ChannelConsumer> consumers = new ConcurrentHashMap<>();
  private final ChannelConsumer unknown;
  private final ChannelConsumer.Listener listener;

  public UnregisteredTags(ChannelConsumer.Listener listener) {
    super(null); // the superclass only stores the channel
    this.listener = listener;
    this.unknown = new ChannelConsumer(listener, "", 0);
  }

  public void add(ChannelConsumer consumer) {
    consumers.put(consumer.tag(), consumer);
  }

  public void remove(ChannelConsumer consumer) {
    consumers.remove(consumer.tag());
  }

  @Override
  public boolean contains(String tag) {
    return consumers.containsKey(tag);
  }

  @Override
  public void handleDelivery(
      String tag, Envelope envelope, BasicProperties properties, byte[] body) {
    consumers.getOrDefault(tag, unknown).handleDelivery(tag, envelope, properties, body);
  }

  @Override
  public void handleCancel(String tag) {
    unknown.handleCancel(tag);
  }

  @Override
  public void deliveryFailed(String reason) {
    listener.closeAfterFailure(false, reason);
  }
}
