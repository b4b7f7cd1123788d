package io.floatvalve.rabbitmq.internal.delivery;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Consumer;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.util.Map;

/**
 * Starts AMQP consumers on one channel, each with its own prefetch. For a quorum queue on RabbitMQ
 * 3, it also sets a global prefetch limit, so that the broker cancels the consumers if the queue is
 * deleted and created again at once.
 */
public final class Subscriber {
  /*
   * If a quorum queue is deleted and created again at once, RabbitMQ 3 moves the consumers to the
   * new queue, and then loses the messages for them. If the channel has a global prefetch limit,
   * RabbitMQ 3 cancels the consumers instead, because quorum queues do not support such a limit. So
   * this class sets a global limit after each start of a consumer. RabbitMQ 4 always cancels the
   * consumers.
   */
  private static final int MAX_PREFETCH = 65_535;

  private final Channel channel;
  private final boolean setsGlobalLimit;

  public Subscriber(AmqpConnection connection, Channel channel, QueueType type) {
    this.channel = channel;
    this.setsGlobalLimit = connection.version().major() == 3 && type == QueueType.QUORUM;
  }

  /** Starts a consumer. Waits for the broker. */
  public void consume(
      String queue,
      int prefetch,
      String tag,
      boolean exclusive,
      Map<String, Object> arguments,
      Consumer consumer)
      throws IOException {
    if (setsGlobalLimit) {
      channel.basicQos(0, true); // removes the global limit
    }
    channel.basicQos(prefetch, false);
    channel.basicConsume(queue, false, tag, false, exclusive, arguments, consumer);
    if (setsGlobalLimit) {
      channel.basicQos(MAX_PREFETCH, true);
    }
  }
}
