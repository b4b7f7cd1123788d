package io.floatvalve.rabbitmq.internal.subscription;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Envelope;
import io.floatvalve.internal.spi.Broker.ReceiveRequest;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Rejection;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.prefetch.AckSender;
import io.floatvalve.rabbitmq.internal.prefetch.ChannelConsumer;
import io.floatvalve.rabbitmq.internal.prefetch.ChannelParts;
import io.floatvalve.rabbitmq.internal.prefetch.ConstantPrefetch;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumerCanceller;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumerReplacement;
import io.floatvalve.rabbitmq.internal.prefetch.OrderedDemand;
import io.floatvalve.rabbitmq.internal.prefetch.OrderedPrefetch;
import io.floatvalve.rabbitmq.internal.prefetch.PrefetchCeiling;
import io.floatvalve.rabbitmq.internal.prefetch.PrefetchDemand;
import io.floatvalve.rabbitmq.internal.prefetch.PrefetchSwitcher;
import io.floatvalve.rabbitmq.internal.prefetch.RequeueRule;
import io.floatvalve.rabbitmq.internal.prefetch.Subscriber;
import io.floatvalve.rabbitmq.internal.prefetch.UnregisteredTags;
import io.floatvalve.rabbitmq.internal.prefetch.WaitingMessages;
import io.floatvalve.rabbitmq.internal.topology.DeliveryLimit;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Consumes one queue on one AMQP channel. It buffers the messages that the broker delivers until
 * the engine polls them, and then acknowledges or requeues them as the engine says. When the
 * channel or the connection fails, or the broker cancels the consumer, this object reports the
 * reason and ends, and the engine opens another one.
 *
 * <p>It owns the lock that its helpers share: {@link PrefetchSwitcher} and {@link OrderedPrefetch}
 * change the prefetch, {@link AckSender} writes the acknowledgements, {@link RequeueRule} decides
 * what other consumers should get, {@link ConsumerCanceller} stops the deliveries, and {@link
 * SubscriptionCloser} closes the channel.
 */
public final class QueueSubscription
    implements PrefetchSwitcher.Subscription, AckSender.Subscription {
  /*
   * `lock` guards the received messages and their acknowledgements. No thread holds it while it
   * calls RabbitMQ's client or the engine. The client's reader thread adds messages, the engine
   * polls them, and any thread acknowledges them. The timer of the connection writes the
   * acknowledgements to the socket, without the lock.
   */

  /*
   * If a server sends several times as many unacknowledged messages as the prefetch allows, this
   * class closes the connection, to protect the memory.
   */
  private static final long MAX_PREFETCH_FACTOR = 4;
  private static final long MAX_PREFETCH_EXCESS = 1_000;

  private static final Logger LOG = LoggerFactory.getLogger(QueueSubscription.class);

  private final AmqpConnection connection;
  private final Channel channel;
  private final ReceiveNotifier notifier;
  private final ReceiveRequest request;
  private final ConnectionTimer timer;
  private final ConsumedQueue consumed;
  private final boolean stream;
  private final boolean canRequeue;
  private final String queue;

  private final String name;
  private final Instant firstOpened;
  private final ConsumerCanceller canceller;
  private final SubscriptionCloser closer;

  private final Object lock = new Object();

  // `lock` guards the following fields, up to `position`.
  private final DeliveryTracker deliveries = new DeliveryTracker();
  private final PrefetchSwitcher switcher;
  private final PrefetchDemand demand;
  private final PrefetchCeiling ceiling;
  private final AckSender acks;
  private final RequeueRule requeues;
  private final ChannelParts parts;
  private final @Nullable OrderedPrefetch ordered; // only for an ordered consumer of a quorum queue
  private final WaitingMessages waiting = new WaitingMessages();
  private long received;
  // The messages that were polled, and neither acknowledged nor requeued.
  private int polled;
  private long polledBytes;

  /** Whether to notify the engine when the next message arrives. */
  private boolean notifyNext;

  private boolean stopped;
  private boolean closed;
  private volatile @Nullable ChannelLoss loss; // null unless the channel was lost
  private final List<Runnable> onClosed = new ArrayList<>(2);
  private final StreamPosition position;

  private volatile boolean accepted;

  public QueueSubscription(
      AmqpConnection connection,
      Channel channel,
      ReceiveNotifier notifier,
      ReceiveRequest request,
      RabbitConsumerSettings settings,
      ConsumedQueue consumed,
      SubscriptionHistory history)
      throws IOException {
    this.connection = connection;
    this.channel = channel;
    this.notifier = notifier;
    this.request = request;
    this.queue = consumed.name();
    this.stream = consumed.stream();
    this.timer = connection.timer();
    this.consumed = consumed;
    this.demand =
        new PrefetchDemand(
            request.handlers(),
            request.maxPrefetch(),
            ConstantPrefetch.of(consumed, request),
            request.currentMaxBytes());
    this.ceiling = new PrefetchCeiling(consumed, request.handlers());
    // The consumer tags begin with this name. The channel can have several consumers, because each
    // change of the prefetch starts a new one.
    this.name =
        String.format(
            "floatvalve-%08x-%d-", ThreadLocalRandom.current().nextInt(), request.generation());
    this.firstOpened = history.firstOpened();
    this.position = new StreamPosition(stream, history.nextOffset());
    demand.continueWith(history.peakBytes());
    Subscriber subscriber = new Subscriber(connection, channel, consumed.properties().type());
    this.switcher =
        new PrefetchSwitcher(this, channel, subscriber, consumed, name, demand, lock, deliveries);
    this.canceller = new ConsumerCanceller(channel, consumed, switcher, deliveries, lock);

    this.canRequeue = request.ordering() == Ordering.NONE && !consumed.stream();
    this.acks =
        new AckSender(this, channel, timer, settings.acknowledgementDelay(), lock, deliveries);
    this.requeues = new RequeueRule(connection, consumed, switcher, demand, acks);
    this.parts =
        new ChannelParts(
            channel, consumed, lock, switcher, deliveries, acks, new UnregisteredTags(this));
    this.ordered = consumed.isOrderedQuorum() ? newOrderedPrefetch(history) : null;
    this.closer = new SubscriptionCloser(parts, canceller, this::isClosed);
    timer.add(acks);
    // RabbitMQ's client passes messages with an unknown consumer tag to this consumer. Without it,
    // the client would throw an exception.
    channel.setDefaultConsumer(parts.tags());
    // If the channel is already closed, RabbitMQ's client calls the listener at once.
    connection.addShutdownListener(
        channel, signal -> closeAfter(ChannelLoss.ofClose(signal, oldestUnsettled())));
  }

  private OrderedPrefetch newOrderedPrefetch(SubscriptionHistory history) {
    OrderedDemand sizes =
        new OrderedDemand(
            demand,
            ceiling,
            consumed.changesInOrder(),
            request.maxBytes(),
            history.unacknowledged());
    return new OrderedPrefetch(parts, demand, sizes, waiting, notifier::messageAvailable);
  }

  public String queue() {
    return queue;
  }

  public String name() {
    return name;
  }

  /** Returns what the next channel must know. Meaningless while this channel is open. */
  public SubscriptionHistory history() {
    synchronized (lock) {
      return new SubscriptionHistory(
          firstOpened, position.next(), demand.peakBytes(), deliveries.outstanding());
    }
  }

  public boolean wasLostBy(ChannelLoss.Cause cause) {
    ChannelLoss known = loss;
    return known != null && known.cause() == cause;
  }

  @Override
  public void acceptedByBroker() {
    accepted = true;
  }

  /** Returns whether the broker had accepted a consumer on this channel before it was lost. */
  public boolean wasLostWhileConsuming() {
    return accepted && loss != null;
  }

  /** Returns an unacknowledged message that is near the limit, or null. */
  public @Nullable ReceivedMessage near(DeliveryLimit limit) {
    synchronized (lock) {
      return (ReceivedMessage)
          deliveries.oldestUnsettled(
              each -> limit.isNear(((ReceivedMessage) each).countedDeliveries()));
    }
  }

  public boolean isResizable() {
    return consumed.replacement() == ConsumerReplacement.SIDE_BY_SIDE;
  }

  /** See {@link ReceiveLink#prefetchRemedy}. */
  public @Nullable String prefetchRemedy() {
    boolean constant =
        ordered != null
            ? !consumed.changesInOrder()
            : consumed.replacement() == ConsumerReplacement.NEVER;
    synchronized (lock) {
      return constant ? "set a higher prefetch" : ceiling.remedy(deliveries.outstanding());
    }
  }

  public boolean limitsDeliveries() {
    return !consumed.classic() && !stream;
  }

  /**
   * Returns whether single messages can be requeued. For an ordered consumer, this would break the
   * order.
   */
  public boolean canRequeue() {
    return canRequeue;
  }

  /**
   * Adds an action that runs when the channel is lost or closed. If the channel is already closed,
   * runs the action now.
   */
  public void onClosed(Runnable action) {
    synchronized (lock) {
      if (!closed) {
        onClosed.add(action);
        return;
      }
    }
    action.run();
  }

  @Override
  public long now() {
    return timer.now();
  }

  @Override
  public boolean isClosed() {
    return closed;
  }

  // The following methods receive messages.

  /**
   * Buffers a message that the broker has delivered. Called on the reader thread of RabbitMQ's
   * client.
   */
  @Override
  public void bufferMessage(
      ChannelConsumer consumer, Envelope envelope, BasicProperties properties, byte[] body) {
    ReceivedMessage message =
        new ReceivedMessage(
            queue, consumer.deliveries(), envelope, properties, body, System.nanoTime());
    boolean notifyNow;
    boolean tooMany;
    synchronized (lock) {
      if (closed) {
        return; // the broker redelivers the message
      }
      deliveries.track(message);
      waiting.add(message);
      received++;
      if (ordered != null) {
        ordered.received(message);
      }
      notifyNow = notifyNext && waiting() > 0;
      notifyNext &= !notifyNow;
      position.received(message);
      switcher.handleDelivery(consumer);
      closer.received(message.arrivedNanos());
      if (demand.updateMessageSize(body.length) || ordered != null) {
        continuePrefetchChange();
      }
      acks.runAt(switcher.nextStepNanos());
      tooMany =
          consumer.deliveries().outstanding()
              > consumer.prefetch() * MAX_PREFETCH_FACTOR + MAX_PREFETCH_EXCESS;
    }
    if (tooMany) {
      closeAfterFailure(
          true, "the server sends more than the prefetch of " + consumer.prefetch() + " allows");
      connection.socket().abort();
      return;
    }
    if (notifyNow) {
      notifier.messageAvailable();
    }
  }

  /** Returns the next message, or null. Never waits for the broker. */
  public @Nullable ReceivedMessage poll() {
    synchronized (lock) {
      ReceivedMessage next = waiting() > 0 ? waiting.poll() : null;
      if (next == null) {
        notifyNext = true;
        writeAcksIfPrefetchIsNearlyExhausted();
        return null;
      }
      polled++;
      polledBytes += next.size();
      return next;
    }
  }

  /** Returns how many messages can be polled. */
  public int waiting() {
    return ordered != null && ordered.isCollecting() ? 0 : waiting.count();
  }

  private void writeAcksIfPrefetchIsNearlyExhausted() {
    if (acks.isDelayingAny() && demand.needsAcksNow(switcher.unusedPrefetch())) {
      acks.sendAll();
    }
  }

  /**
   * Returns measurements of this channel.
   *
   * @param allWaiting how many messages wait for a handler, including messages from the retry queue
   */
  public ReceiveLink.Observation observe(int allWaiting) {
    synchronized (lock) {
      int notWaiting = request.handlers() + demand.reservedForAcks(switcher.prefetch());
      int limit = switcher.maxUnacknowledged();
      int window = limit == 0 ? 0 : Math.max(1, limit - notWaiting);
      int unusedPrefetch = switcher.unusedPrefetch();
      return new ReceiveLink.Observation(
          !closed,
          window,
          allWaiting,
          waiting.bytes(),
          unusedPrefetch,
          window - unusedPrefetch - waiting.count(),
          received,
          0,
          -1);
    }
  }

  // The following methods set the prefetch.

  /** Sets how many messages should wait for a handler. The first call subscribes to the queue. */
  public void setPrefetch(int messages, int blocked) {
    synchronized (lock) {
      int here = Math.min(blocked, polled); // the others came through other channels
      demand.setWaiting(messages, here, polledBytes / Math.max(1, polled) * here);
      continuePrefetchChange();
    }
  }

  public void updateCeiling(Duration handlerTime, ConsumedQueueLimits limits) {
    synchronized (lock) {
      if (ceiling.update(handlerTime, limits.consumerTimeout(), limits.forCeiling())) {
        demand.setCeiling(ceiling.value());
        continuePrefetchChange();
      }
    }
  }

  public void limitUnacknowledged(int messages) {
    synchronized (lock) {
      demand.limitUnacknowledged(messages);
      continuePrefetchChange();
    }
  }

  @Override
  public long continuePrefetchChange() {
    long now = now();
    switcher.continuePrefetchChange(now);
    if (ordered != null && !closed) {
      ordered.continueChange(now);
    }
    return switcher.nextStepNanos();
  }

  @Override
  public int firstOrderedPrefetch() {
    return Objects.requireNonNull(ordered).first();
  }

  @Override
  public void expectMessages() {
    closer.expectMessages();
  }

  @Override
  public int ackBatch() {
    return demand.ackBatch(switcher.prefetch());
  }

  // The following methods acknowledge and requeue messages.

  /**
   * Acknowledges a message. The command to the broker follows a moment later, together with others.
   * Returns false if the channel was lost: the broker then redelivers the message.
   */
  public boolean ack(ReceivedMessage message) {
    synchronized (lock) {
      if (closed) {
        return false;
      }
      if (deliveries.ack(message)) {
        countSettled(message);
        acks.acknowledged(switcher.isChanging());
      }
    }
    return true;
  }

  private void countSettled(ReceivedMessage message) {
    polled--;
    polledBytes -= message.size();
    switcher.handleSettled();
  }

  /** Leaves a failed message to the broker, also in an ordered consumer. */
  public void reject(ReceivedMessage message, Rejection how) {
    boolean returns = how != Rejection.REJECT;
    synchronized (lock) {
      if (closed || (returns && stopped && isRequeuedByClosing())) {
        return;
      }
      if (returns && ordered != null) {
        ordered.stopSorting();
      }
      if (deliveries.reject(message, how)) {
        countSettled(message);
        acks.runAt(0);
      }
    }
  }

  public void requeue(List<ReceivedMessage> messages) {
    synchronized (lock) {
      if (isRequeuedByClosing()) {
        return;
      }
      for (ReceivedMessage each : messages) {
        if (deliveries.requeue(each)) {
          countSettled(each);
        }
      }
      acks.runAt(0);
    }
  }

  /**
   * Requeues the messages that wait for a handler, except the first {@code keep} of them. Returns
   * how many were requeued.
   */
  public int requeueWaiting(int keep, boolean mayBeDropped, Duration consumerTimeout) {
    synchronized (lock) {
      if (isRequeuedByClosing()) {
        return 0;
      }
      requeues.updateSubscription();
      ReceivedMessage oldest = waiting.peek();
      if (!stopped
          && (mayBeDropped
              || oldest == null
              || !requeues.isUseful(oldest, keep, consumerTimeout))) {
        return 0;
      }
      List<ReceivedMessage> excess =
          waiting.removeBeyond(keep, stopped ? any -> true : requeues.mayRequeue());
      excess.forEach(deliveries::requeue);
      acks.runAt(0);
      return excess.size();
    }
  }

  public void setPaused(boolean paused) {
    synchronized (lock) {
      requeues.setPaused(paused);
    }
  }

  public boolean hasUnsubscribed() {
    synchronized (lock) {
      return switcher.hasUnsubscribed() && !closed;
    }
  }

  /** Requeues a polled message if the consumer has left the queue to others, and returns true. */
  public boolean takeBackInPause(ReceivedMessage message) {
    synchronized (lock) {
      boolean leaves = switcher.hasUnsubscribed() && !closed && requeues.mayRequeue().test(message);
      if (leaves) {
        requeue(List.of(message));
      }
      return leaves;
    }
  }

  /** Returns whether messages are requeued only when the channel is closed. */
  private boolean isRequeuedByClosing() {
    return closed || stream || !canRequeue || (stopped && !consumed.isCancellableAtAnyTime());
  }

  @Override
  public void writeAcksSoon() {
    synchronized (lock) {
      if (!closed) {
        acks.runAt(0);
      }
    }
  }

  @Override
  public int flush(long deadline) {
    return acks.flush(deadline);
  }

  // The following methods stop consuming and close the channel.

  /**
   * Stops consuming. Messages that have arrived can still be handled and acknowledged.
   *
   * @param timeout how long to wait for the broker
   */
  public void stop(Duration timeout) {
    int acksToCome;
    synchronized (lock) {
      if (stopped || closed) {
        return;
      }
      stopped = true;
      acksToCome = polled + deliveries.unsent();
    }
    canceller.stop(acksToCome, timeout);
  }

  /** Stops reporting events of this channel to the consumer engine. */
  public void stopNotifications() {
    notifier.stop();
  }

  /**
   * Closes the channel. The broker then requeues all unacknowledged messages.
   *
   * @param deadline a value of {@link System#nanoTime}
   */
  public void close(long deadline) {
    closer.prepare(ordered, deadline);
    if (markClosed(null)) {
      closer.closeChannel(connection, deadline);
    }
  }

  public boolean isSingleActive() {
    return consumed.isSingleActive();
  }

  /**
   * The queue was deleted or has moved to another node. From 4.3 on, a quorum queue also cancels a
   * consumer at its timeout, with the same frame.
   */
  @Override
  public void cancelledByBroker() {
    boolean mayTimeOut = consumed.version43() && limitsDeliveries();
    closeAfter(ChannelLoss.ofCancel(queue, mayTimeOut ? oldestUnsettled() : null));
  }

  private @Nullable ReceivedMessage oldestUnsettled() {
    synchronized (lock) {
      return (ReceivedMessage) deliveries.oldestUnsettled();
    }
  }

  /**
   * Closes the channel after a failure, and notifies the engine, which then opens another channel.
   * Called without the lock.
   *
   * @param connection whether the whole connection has failed, and not only this channel
   * @param detail the reason, for logs and events
   */
  @Override
  public void closeAfterFailure(boolean connection, String detail) {
    // A command that waits for its answer can fail before the loss of its connection is reported.
    closeAfter(ChannelLoss.of(connection || !channel.getConnection().isOpen(), detail));
  }

  private void closeAfter(ChannelLoss cause) {
    if (!markClosed(cause)) {
      return;
    }
    if (cause.connection()) {
      warnIfMessagesMayBeStuck();
    }
    notifier.reportLoss(cause.connection(), cause.explain(queue));
    if (channel.isOpen()) {
      Threads.start("floatvalve-rabbit-close", () -> AmqpConnection.abort(channel));
    }
  }

  /** The client cannot tell a crashed node from a lost connection, which leaves nothing stuck. */
  private void warnIfMessagesMayBeStuck() {
    int messages;
    synchronized (lock) {
      messages = switcher.unacknowledgedOfCancelled();
    }
    if (messages > 0 && limitsDeliveries() && !consumed.version43() && !consumed.isSingleActive()) {
      LOG.warn(
          "Queue '{}': the connection was lost while {} messages of a cancelled consumer were"
              + " unacknowledged. If its node has crashed, RabbitMQ before 4.3 may not requeue them."
              + " If they stay unacknowledged after that node has returned, restart the other nodes"
              + " one by one",
          queue,
          messages);
    }
  }

  /**
   * Marks the channel as closed, and removes the waiting messages from the buffer. The broker
   * redelivers them. Returns false if the channel was already closed.
   */
  private boolean markClosed(@Nullable ChannelLoss cause) {
    synchronized (lock) {
      if (closed) {
        return false;
      }
      closed = true;
      loss = cause;
      position.rewindToUnsettled(deliveries);
      waiting.clear();
      if (cause != null && cause.connection()) {
        // This object stays until the broker is back, and `near` needs only one message.
        deliveries.releaseAllButHighest(each -> ((ReceivedMessage) each).countedDeliveries());
      }
      lock.notifyAll();
    }
    timer.remove(acks);
    connection.removeListener(notifier);
    onClosed.forEach(Runnable::run); // the list does not change any more
    return true;
  }

  @Override
  public @Nullable Long nextOffset() {
    synchronized (lock) {
      return position.next();
    }
  }

  @Override
  public String toString() {
    return "QueueSubscription[" + queue + ", generation " + request.generation() + "]";
  }
}
