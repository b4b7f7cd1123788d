package io.floatvalve.rabbitmq.internal.delivery;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;

/**
 * One AMQP consumer of the consumed queue, with its consumer tag and its prefetch. It passes the
 * broker's deliveries on to the subscription. AMQP cannot change the prefetch of a consumer, so
 * {@code PrefetchSwitcher} normally creates a new one for each change.
 */
public final class ChannelConsumer extends DefaultConsumer {
  /** Is called on the reader thread of RabbitMQ's client, without the lock of the subscription. */
  public interface Listener {
    void acceptedByBroker();

    void bufferMessage(
        ChannelConsumer consumer, Envelope envelope, BasicProperties properties, byte[] body);

    void cancelledByBroker();

    void closeAfterFailure(boolean connection, String detail);
  }

  private final Listener listener;
  private final String tag;
  private volatile int prefetch;
  private final DeliveryTracker.ConsumerDeliveries deliveries =
      new DeliveryTracker.ConsumerDeliveries();
  private long delivered; // guarded by the subscription's lock

  /**
   * Creates a consumer that is not subscribed yet.
   *
   * @param prefetch the limit of unacknowledged messages; 0 for the default consumer of a channel,
   *     which is never subscribed
   */
  public ChannelConsumer(Listener listener, String tag, int prefetch) {
    super(null); // the superclass only stores the channel
    this.listener = listener;
    this.tag = tag;
    this.prefetch = prefetch;
  }

  public String tag() {
    return tag;
  }

  public int prefetch() {
    return prefetch;
  }

  /** Must be called before the consumer subscribes again with its tag. */
  public void setPrefetch(int prefetch) {
    this.prefetch = prefetch;
  }

  /** Returns whether the prefetch is used up. Caller must hold the subscription's lock. */
  public boolean isFull() {
    return deliveries.outstanding() >= prefetch;
  }

  public DeliveryTracker.ConsumerDeliveries deliveries() {
    return deliveries;
  }

  /**
   * Returns how many messages this consumer has received. Caller must hold the subscription's lock.
   */
  public long delivered() {
    return delivered;
  }

  /** Caller must hold the subscription's lock. */
  public void countDelivery() {
    delivered++;
  }

  @Override
  public void handleDelivery(
      String consumerTag, Envelope envelope, BasicProperties properties, byte[] body) {
    listener.bufferMessage(this, envelope, properties, body);
  }

  @Override
  public void handleCancel(String consumerTag) {
    listener.cancelledByBroker();
  }

  @Override
  public void handleConsumeOk(String consumerTag) {
    listener.acceptedByBroker();
  }
}
