package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MetricsCollector;
import com.rabbitmq.client.NoOpMetricsCollector;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the events of one connection to the application's collector, and logs its first exception.
 * RabbitMQ's client calls a collector in the middle of its commands, which an exception would cut
 * short. The client's own collectors would also miscount three things:
 *
 * <ul>
 *   <li>They count a nack for all earlier messages too, but Floatvalve nacks single ones. So a nack
 *       is reported as a rejection.
 *   <li>They ignore the acknowledgements of a consumer tag that the client does not know. So its
 *       deliveries are reported without the tag.
 *   <li>They ignore a confirm of several messages. So it is reported once for each.
 * </ul>
 */
public final class CollectorGuard implements MetricsCollector {
  /** A channel's default consumer with tags that have subscribed without {@code basicConsume}. */
  public interface UnknownTags {
    boolean contains(String tag);
  }

  private static final Logger LOG = LoggerFactory.getLogger(CollectorGuard.class);

  private final MetricsCollector collector;
  private final Map<Channel, ConfirmCounter> confirms = new WeakHashMap<>(); // of the reader thread
  private final AtomicBoolean logged = new AtomicBoolean();

  private CollectorGuard(MetricsCollector collector) {
    this.collector = collector;
  }

  static void wrapCollectorOf(ConnectionFactory factory) {
    MetricsCollector collector = factory.getMetricsCollector();
    if (collector != null && collector.getClass() != NoOpMetricsCollector.class) {
      factory.setMetricsCollector(new CollectorGuard(collector));
    }
  }

  private void pass(Runnable event) {
    try {
      event.run();
    } catch (Throwable e) { // code of the application can throw anything
      if (!logged.getAndSet(true)) {
        LOG.error(
            "The MetricsCollector {} has thrown, so its figures can be wrong. Messages are not"
                + " affected. Its further failures on this connection are not logged",
            collector.getClass().getName(),
            e);
      }
    }
  }

  @Override
  public void consumedMessage(Channel channel, long tag, String consumerTag) {
    if (channel.getDefaultConsumer() instanceof UnknownTags tags && tags.contains(consumerTag)) {
      consumedMessage(channel, tag, false);
    } else {
      pass(() -> collector.consumedMessage(channel, tag, consumerTag));
    }
  }

  @Override
  public void basicNack(Channel channel, long tag) {
    pass(() -> collector.basicReject(channel, tag));
  }

  @Override
  public void basicNack(Channel channel, long tag, boolean requeue) {
    pass(() -> collector.basicReject(channel, tag, requeue));
  }

  @Override
  public void basicReject(Channel channel, long tag) {
    pass(() -> collector.basicReject(channel, tag));
  }

  @Override
  public void basicReject(Channel channel, long tag, boolean requeue) {
    pass(() -> collector.basicReject(channel, tag, requeue));
  }

  @Override
  public void basicAck(Channel channel, long tag, boolean multiple) {
    pass(() -> collector.basicAck(channel, tag, multiple));
  }

  @Override
  public void consumedMessage(Channel channel, long tag, boolean autoAck) {
    pass(() -> collector.consumedMessage(channel, tag, autoAck));
  }

  @Override
  public void basicConsume(Channel channel, String consumerTag, boolean autoAck) {
    pass(() -> collector.basicConsume(channel, consumerTag, autoAck));
  }

  @Override
  public void basicCancel(Channel channel, String consumerTag) {
    pass(() -> collector.basicCancel(channel, consumerTag));
  }

  @Override
  public void newConnection(Connection connection) {
    pass(() -> collector.newConnection(connection));
  }

  @Override
  public void closeConnection(Connection connection) {
    pass(() -> collector.closeConnection(connection));
  }

  @Override
  public void newChannel(Channel channel) {
    pass(() -> collector.newChannel(channel));
  }

  @Override
  public void closeChannel(Channel channel) {
    pass(() -> collector.closeChannel(channel));
  }

  @Override
  public void basicPublish(Channel channel) {
    pass(() -> collector.basicPublish(channel));
  }

  @Override
  public void basicPublishFailure(Channel channel, Throwable cause) {
    pass(() -> collector.basicPublishFailure(channel, cause));
  }

  @Override
  public void basicPublishAck(Channel channel, long tag, boolean multiple) {
    passConfirms(channel, tag, multiple, each -> collector.basicPublishAck(channel, each, false));
  }

  @Override
  public void basicPublishNack(Channel channel, long tag, boolean multiple) {
    passConfirms(channel, tag, multiple, each -> collector.basicPublishNack(channel, each, false));
  }

  private void passConfirms(Channel channel, long tag, boolean multiple, LongConsumer event) {
    confirms
        .computeIfAbsent(channel, any -> new ConfirmCounter())
        .forEachCovered(tag, multiple, each -> pass(() -> event.accept(each)));
  }

  @Override
  public void basicPublishUnrouted(Channel channel) {
    pass(() -> collector.basicPublishUnrouted(channel));
  }

  /**
   * Turns the confirms and nacks of one channel into one for each message. The broker can answer
   * single messages out of order, and a later answer with {@code multiple} covers only the others.
   * Not thread-safe.
   */
  static final class ConfirmCounter {
    private final Set<Long> answeredEarly = new HashSet<>();
    private long firstUnanswered = 1;

    /** Calls the action with the tag of each message that this answer is for. */
    void forEachCovered(long tag, boolean multiple, LongConsumer action) {
      if (!multiple && tag > firstUnanswered) {
        answeredEarly.add(tag);
        action.accept(tag);
        return;
      }
      for (; firstUnanswered <= tag || answeredEarly.contains(firstUnanswered); firstUnanswered++) {
        if (!answeredEarly.remove(firstUnanswered)) {
          action.accept(firstUnanswered);
        }
      }
    }
  }
}
