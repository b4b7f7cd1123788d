package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Opens a channel for a consumer, and creates the retry queue and the dead-letter queue. Does not
 * consume yet.
 */
final class ReceiveChannelOpener extends ChannelOpener<ReceiveChannel> {
  private final SharedConnection retryConnection;
  private final ReceiveRequest request;
  private final RabbitConsumerSettings settings;
  private final ReceiveNotifier notifier;
  private final String queue;
  private final @Nullable RabbitQueue declared;

  ReceiveChannelOpener(
      SharedConnection consumeConnection,
      SharedConnection retryConnection,
      Declarations declarations,
      ReceiveRequest request,
      RabbitConsumerSettings settings,
      ReceiveLink.Listener listener) {
    this(
        consumeConnection,
        retryConnection,
        declarations,
        request,
        settings,
        new ReceiveNotifier(listener, request.generation()));
  }

  private ReceiveChannelOpener(
      SharedConnection consumeConnection,
      SharedConnection retryConnection,
      Declarations declarations,
      ReceiveRequest request,
      RabbitConsumerSettings settings,
      ReceiveNotifier notifier) {
    super(
        consumeConnection,
        declarations,
        notifier,
        "consume from " + request.addresses().get(0),
        request.timeout());
    this.retryConnection = retryConnection;
    this.request = request;
    this.settings = settings;
    this.notifier = notifier;
    this.queue = request.addresses().get(0).name();
    this.declared = settings.queue();
  }

  @Override
  ReceiveChannel open(AmqpConnection openConnection) throws IOException {
    Channel channel = newChannel(openConnection);
    try {
      declarations().restoreIfSelfDeleting(Address.queue(queue), openConnection);
      channel.queueDeclarePassive(queue);
      QueueProperties properties = properties(openConnection);
      QueueType type = properties.type();
      if (settings.exclusive() && type == QueueType.QUORUM) {
        throw exception(
            BrokerException.Kind.INVALID,
            "quorum queues ignore exclusive(). Declare the queue with x-single-active-consumer, or"
                + " as a classic queue",
            null);
      }
      ConsumedQueue consumed =
          new ConsumedQueue(
              queue,
              settings.exclusive(),
              consumerArguments(type),
              properties,
              openConnection.majorVersion());
      CopySender deadLetters = deadLetters(openConnection);
      QueueSubscription source =
          new QueueSubscription(
              openConnection,
              channel,
              notifier,
              request,
              settings,
              new Subscriber(openConnection, channel, type),
              consumed);
      RetrySubscription retries =
          usesRetryQueue(openConnection, type) ? retries(openConnection, source) : null;
      return new ReceiveChannel(request, settings, source, retries, deadLetters);
    } catch (IOException | RuntimeException e) {
      notifier.stop();
      AmqpConnection.abort(channel);
      throw e;
    }
  }

  private QueueProperties properties(AmqpConnection openConnection) throws IOException {
    if (settings.streamOffset() != null) {
      return QueueProperties.STREAM; // other queues refuse this consumer
    }
    return declared != null
        ? QueueProperties.of(declared)
        : QueueProperties.ask(openConnection, queue);
  }

  private Map<String, Object> consumerArguments(QueueType type) {
    Map<String, Object> arguments = new HashMap<>();
    if (settings.priority() != 0) {
      arguments.put(ConsumedQueue.PRIORITY, settings.priority());
    }
    StreamOffset offset = settings.streamOffset();
    Long next =
        request.previous() instanceof ReceiveChannel before ? before.source().nextOffset() : null;
    if (next != null && type == QueueType.STREAM) {
      arguments.put("x-stream-offset", next);
    } else if (offset != null) {
      arguments.put("x-stream-offset", offset.value());
    }
    return arguments;
  }

  /**
   * Returns whether failed messages wait in a retry queue. An ordered consumer has none, because it
   * would break the order. A stream needs none, because it keeps its messages, but one that exists
   * may hold retries. An auto-delete queue has none, because the retry queue would remain when the
   * broker deletes it.
   */
  private boolean usesRetryQueue(AmqpConnection openConnection, QueueType type) throws IOException {
    return request.ordering() == Ordering.NONE
        && settings.retryQueues()
        && (type != QueueType.STREAM
            || Declarations.exists(openConnection, FailureQueues.retryQueue(queue)))
        && (declared == null || !declared.isAutoDelete());
  }

  private RetrySubscription retries(AmqpConnection openConnection, QueueSubscription source)
      throws IOException {
    createQueueIfMissing(
        openConnection,
        FailureQueues.retryQueue(queue),
        "; or call declareRetryQueues(false), and failed messages wait in this process");
    return new RetrySubscription(
        openConnection,
        newChannel(openConnection),
        queue,
        request.maxBytes(),
        copySender(),
        notifier,
        source::closeAfterFailure);
  }

  /** Returns the sender for dead letters, or null if the consumer has no destination for them. */
  private @Nullable CopySender deadLetters(AmqpConnection openConnection) throws IOException {
    Address to = request.deadLetter();
    if (to == null) {
      return null;
    }
    String exchange = PublishChannel.exchange(to);
    if (exchange.isEmpty()) {
      createQueueIfMissing(openConnection, to.routingKey(), "");
    } else {
      openConnection.onNewChannel(c -> c.exchangeDeclarePassive(exchange));
    }
    return copySender();
  }

  private CopySender copySender() {
    return new CopySender(
        retryConnection,
        (connection, name) -> FailureQueues.createQueueIfMissing(connection, name, queue));
  }

  private void createQueueIfMissing(AmqpConnection openConnection, String name, String advice)
      throws IOException {
    try {
      FailureQueues.createQueueIfMissing(openConnection, name, queue);
    } catch (IOException e) {
      BrokerErrors.CloseReason closing = BrokerErrors.closeReason(e);
      if (closing == null || closing.code() != AMQP.ACCESS_REFUSED) {
        throw e;
      }
      throw exception(
          BrokerException.Kind.REFUSED,
          "queue '"
              + name
              + "' does not exist and may not be created ("
              + closing
              + "). Create it, or allow the user to configure, write and read it"
              + advice,
          e);
    }
  }

  @Override
  void stopNotifications() {
    notifier.stop();
  }

  @Override
  void closeAfterTimeout(ReceiveChannel openedChannel) {
    openedChannel.close(Duration.ZERO);
  }
}
