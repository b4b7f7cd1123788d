package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MetricsCollector;
import com.rabbitmq.client.NoOpMetricsCollector;

/**
 * Passes the events of a connection that consumes to the application's collector. The collectors of
 * RabbitMQ's client would miscount two things that Floatvalve does:
 *
 * <ul>
 *   <li>They count a nack for all earlier messages too, but Floatvalve nacks single ones. So a nack
 *       is reported as a rejection.
 *   <li>They ignore the acknowledgements of a consumer tag that the client does not know. So its
 *       deliveries are reported without the tag.
 * </ul>
 */
public final class ConsumerMetrics implements MetricsCollector {
  /** A channel's default consumer with tags that have subscribed without {@code basicConsume}. */
  public interface UnknownTags {
    boolean contains(String tag);
  }

  /** Marks an exception as the collector's. The message names its class. */
  static final class CollectorFailure extends RuntimeException {
    private static final long serialVersionUID = 1;

    CollectorFailure(MetricsCollector collector, Throwable cause) {
      super("the MetricsCollector " + collector.getClass().getName(), cause);
    }
  }

  private final MetricsCollector collector;

  private ConsumerMetrics(MetricsCollector collector) {
    this.collector = collector;
  }

  static void wrapCollectorOf(ConnectionFactory factory) {
    MetricsCollector collector = factory.getMetricsCollector();
    if (collector != null && collector.getClass() != NoOpMetricsCollector.class) {
      factory.setMetricsCollector(new ConsumerMetrics(collector));
    }
  }

  @Override
  public void consumedMessage(Channel channel, long tag, String consumerTag) {
    try {
      if (channel.getDefaultConsumer() instanceof UnknownTags tags && tags.contains(consumerTag)) {
        collector.consumedMessage(channel, tag, false);
      } else {
        collector.consumedMessage(channel, tag, consumerTag);
      }
    } catch (OutOfMemoryError e) {
      throw e; // any code can meet a full heap
    } catch (Throwable e) {
      throw new CollectorFailure(collector, e);
    }
  }

  @Override
  public void basicNack(Channel channel, long tag) {
    collector.basicReject(channel, tag);
  }

  @Override
  public void basicNack(Channel channel, long tag, boolean requeue) {
    collector.basicReject(channel, tag, requeue);
  }

  @Override
  public void basicReject(Channel channel, long tag) {
    collector.basicReject(channel, tag);
  }

  @Override
  public void basicReject(Channel channel, long tag, boolean requeue) {
    collector.basicReject(channel, tag, requeue);
  }

  @Override
  public void basicAck(Channel channel, long tag, boolean multiple) {
    collector.basicAck(channel, tag, multiple);
  }

  @Override
  public void consumedMessage(Channel channel, long tag, boolean autoAck) {
    collector.consumedMessage(channel, tag, autoAck);
  }

  @Override
  public void basicConsume(Channel channel, String consumerTag, boolean autoAck) {
    collector.basicConsume(channel, consumerTag, autoAck);
  }

  @Override
  public void basicCancel(Channel channel, String consumerTag) {
    collector.basicCancel(channel, consumerTag);
  }

  @Override
  public void newConnection(Connection connection) {
    collector.newConnection(connection);
  }

  @Override
  public void closeConnection(Connection connection) {
    collector.closeConnection(connection);
  }

  @Override
  public void newChannel(Channel channel) {
    collector.newChannel(channel);
  }

  @Override
  public void closeChannel(Channel channel) {
    collector.closeChannel(channel);
  }

  @Override
  public void basicPublish(Channel channel) {
    collector.basicPublish(channel);
  }

  @Override
  public void basicPublishFailure(Channel channel, Throwable cause) {
    collector.basicPublishFailure(channel, cause);
  }

  @Override
  public void basicPublishAck(Channel channel, long tag, boolean multiple) {
    collector.basicPublishAck(channel, tag, multiple);
  }

  @Override
  public void basicPublishNack(Channel channel, long tag, boolean multiple) {
    collector.basicPublishNack(channel, tag, multiple);
  }

  @Override
  public void basicPublishUnrouted(Channel channel) {
    collector.basicPublishUnrouted(channel);
  }
}
