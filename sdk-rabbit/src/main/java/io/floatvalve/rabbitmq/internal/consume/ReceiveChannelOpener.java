package io.floatvalve.rabbitmq.internal.consume;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.SharedConnection;
import io.floatvalve.rabbitmq.internal.management.HarmfulPolicies;
import io.floatvalve.rabbitmq.internal.publish.CopySender;
import io.floatvalve.rabbitmq.internal.publish.PublishChannel;
import io.floatvalve.rabbitmq.internal.retry.FailureQueues;
import io.floatvalve.rabbitmq.internal.retry.RetrySubscription;
import io.floatvalve.rabbitmq.internal.subscription.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.subscription.QueueSubscription;
import io.floatvalve.rabbitmq.internal.subscription.RabbitConsumerSettings;
import io.floatvalve.rabbitmq.internal.subscription.ReceiveNotifier;
import io.floatvalve.rabbitmq.internal.subscription.SourceLimits;
import io.floatvalve.rabbitmq.internal.subscription.StreamOffset;
import io.floatvalve.rabbitmq.internal.subscription.Subscriber;
import io.floatvalve.rabbitmq.internal.subscription.SubscriptionHistory;
import io.floatvalve.rabbitmq.internal.topology.ChannelOpener;
import io.floatvalve.rabbitmq.internal.topology.Declarations;
import io.floatvalve.rabbitmq.internal.topology.DeliveryLimit;
import io.floatvalve.rabbitmq.internal.topology.QueueDeclaration;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Opens a channel for a consumer, and creates the retry queue and the dead-letter queue. Does not
 * consume yet.
 */
final class ReceiveChannelOpener extends ChannelOpener<ReceiveChannel> {
  /** What the earlier channels of the consumer have left. */
  interface Earlier {
    /** Returns null for the first channel. */
    @Nullable SubscriptionHistory history();

    /** Returns retries that can continue on this connection. The caller must close them. */
    @Nullable RetrySubscription removeRetriesOn(AmqpConnection connection);

    /** Must be called if the retries could not continue. */
    void handRemainsTo(RetrySubscription created);
  }

  private final Earlier earlier;
  private final SharedConnection consumeConnection;
  private final SharedConnection retryConnection;
  private final ReceiveRequest request;
  private final RabbitConsumerSettings settings;
  private final ReceiveNotifier notifier;
  private final String queue;
  private final @Nullable QueueDeclaration declared;
  private final @Nullable HarmfulPolicies policies;

  ReceiveChannelOpener(
      SharedConnection consumeConnection,
      SharedConnection retryConnection,
      Declarations declarations,
      ReceiveRequest request,
      RabbitConsumerSettings settings,
      @Nullable HarmfulPolicies policies,
      ReceiveNotifier notifier,
      Earlier earlier) {
    super(
        consumeConnection,
        declarations,
        notifier,
        "consume from " + request.addresses().get(0),
        request.timeout());
    this.consumeConnection = consumeConnection;
    this.retryConnection = retryConnection;
    this.request = request;
    this.settings = settings;
    this.policies = policies;
    this.notifier = notifier;
    this.earlier = earlier;
    this.queue = request.addresses().get(0).name();
    this.declared = settings.queue();
  }

  @Override
  public ReceiveChannel open(AmqpConnection openConnection) throws IOException {
    Channel channel = newChannel(openConnection);
    RetrySubscription retries = null;
    try {
      declarations().restoreIfSelfDeleting(Address.queue(queue), openConnection);
      declarations().restoreIfDeleted(queue, openConnection);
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
              openConnection.majorVersion(),
              request.ordering() != Ordering.NONE,
              consumeConnection.hasOneConsumerPerChannel());
      SourceLimits limits =
          new SourceLimits(
              consumed, DeliveryLimit.ask(openConnection, queue, properties), policies);
      FailureQueues queues = new FailureQueues(queue, properties, settings);
      CopySender deadLetters = deadLetters(openConnection, queues);
      boolean usesRetryQueue = usesRetryQueue(openConnection, queues);
      WritePermissions permissions =
          new WritePermissions(openConnection, queue, usesRetryQueue, request.deadLetter());
      QueueSubscription source =
          new QueueSubscription(
              openConnection,
              channel,
              notifier,
              request,
              settings,
              new Subscriber(openConnection, channel, type),
              consumed,
              Objects.requireNonNullElseGet(earlier.history(), SubscriptionHistory::beginningNow));
      retries = usesRetryQueue ? retries(openConnection, queues, source) : null;
      return new ReceiveChannel(
          request,
          settings,
          source,
          limits,
          retries,
          deadLetters,
          lease(openConnection, queues, deadLetters),
          permissions,
          policies);
    } catch (IOException | RuntimeException e) {
      notifier.stop();
      if (retries != null) {
        retries.closeInBackground();
      }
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
    StreamOffset offset = type == QueueType.STREAM ? streamOffset() : null;
    if (offset != null) {
      arguments.put("x-stream-offset", offset.value());
    }
    return arguments;
  }

  private @Nullable StreamOffset streamOffset() {
    SubscriptionHistory history = earlier.history();
    return history == null
        ? settings.streamOffset()
        : history.streamOffset(settings.streamOffset());
  }

  /**
   * Returns whether failed messages wait in a retry queue. An ordered consumer has none, because it
   * would break the order. One that is not needed but exists may hold retries.
   */
  private boolean usesRetryQueue(AmqpConnection openConnection, FailureQueues queues)
      throws IOException {
    if (request.ordering() != Ordering.NONE || !settings.retryQueues()) {
      return false;
    }
    if (settings.retryQueue() != null) {
      return true;
    }
    return (declared == null || !declared.isAutoDelete())
        && (queues.needsRetryQueue() || isVisible(openConnection, settings.retryQueueOf(queue)));
  }

  /** From 4.2.6 on, the broker refuses the question if the user has no permission on the queue. */
  private static boolean isVisible(AmqpConnection openConnection, String name) throws IOException {
    return openConnection.refusalOf(c -> c.queueDeclarePassive(name)).isEmpty();
  }

  private RetrySubscription retries(
      AmqpConnection openConnection, FailureQueues queues, QueueSubscription source)
      throws IOException {
    Consumer<String> onConnectionLost = detail -> source.closeAfterFailure(true, detail);
    RetrySubscription kept = earlier.removeRetriesOn(openConnection);
    if (kept != null) {
      kept.continueWith(notifier, onConnectionLost);
      return kept;
    }
    createQueueIfMissing(
        openConnection,
        queues,
        settings.retryQueueOf(queue),
        "; or call declareRetryQueues(false), and failed messages wait in this process");
    RetrySubscription created =
        new RetrySubscription(
            openConnection,
            queues.inspectRetryQueue(openConnection),
            queues,
            request.maxBytes(),
            copySender(queues),
            notifier,
            onConnectionLost);
    earlier.handRemainsTo(created);
    return created;
  }

  private @Nullable QueueLease lease(
      AmqpConnection openConnection, FailureQueues queues, @Nullable CopySender deadLetters)
      throws IOException {
    String name = FailureQueues.deadLetterQueue(request);
    if (name == null || deadLetters == null) {
      return null;
    }
    if (queues.type() == QueueType.CLASSIC) {
      return new QueueLease(openConnection, name, c -> c.queueDeclarePassive(name));
    }
    return policies == null
        ? null
        : new QueueLease(
            openConnection, name, new QuorumRenewal(openConnection, name, policies, deadLetters));
  }

  /** Returns the sender for dead letters, or null if the consumer has no destination for them. */
  private @Nullable CopySender deadLetters(AmqpConnection openConnection, FailureQueues queues)
      throws IOException {
    Address to = request.deadLetter();
    if (to == null) {
      return null;
    }
    String exchange = PublishChannel.exchange(to);
    if (exchange.isEmpty()) {
      createQueueIfMissing(openConnection, queues, to.routingKey(), "");
    } else {
      openConnection.onNewChannel(c -> c.exchangeDeclarePassive(exchange));
    }
    return copySender(queues);
  }

  private CopySender copySender(FailureQueues queues) {
    return new CopySender(retryConnection, queues::createIfMissing);
  }

  private void createQueueIfMissing(
      AmqpConnection openConnection, FailureQueues queues, String name, String advice)
      throws IOException {
    try {
      queues.createIfMissing(openConnection, name);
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
  public void stopNotifications() {
    notifier.stop();
  }

  @Override
  public void closeAfterTimeout(ReceiveChannel openedChannel) {
    openedChannel.close(Duration.ZERO);
  }
}
