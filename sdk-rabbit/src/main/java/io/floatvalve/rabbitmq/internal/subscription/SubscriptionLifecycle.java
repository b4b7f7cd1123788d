package io.floatvalve.rabbitmq.internal.subscription;

import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.delivery.ConsumedQueue;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.prefetch.ChannelParts;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumerCanceller;
import io.floatvalve.rabbitmq.internal.prefetch.OrderedPrefetch;
import io.floatvalve.rabbitmq.internal.prefetch.PendingAcks;
import io.floatvalve.rabbitmq.internal.topology.DeliveryLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Ends a {@link QueueSubscription}, once. On request, it closes the channel so that a quorum queue
 * loses neither its order nor an acknowledgement. When the channel or the connection fails, or the
 * broker cancels the consumer, it reports the reason, and the engine opens another subscription.
 * Deadlines are values of {@link System#nanoTime}.
 */
public final class SubscriptionLifecycle {
  // Applications may have set a level for the logger of this name.
  private static final Logger LOG =
      LoggerFactory.getLogger("io.floatvalve.rabbitmq.internal.subscription.QueueSubscription");
  private static final long IDLE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

  /** The state only moves forward, and can skip {@code STOPPED}. */
  private enum State {
    CONSUMING,
    /** Messages that have arrived can still be handled and acknowledged. */
    STOPPED,
    CLOSED
  }

  private final AmqpConnection connection;
  private final ConnectionTimer timer;
  private final ChannelParts parts;
  private final ConsumedQueue queue;
  private final @Nullable OrderedPrefetch ordered;
  private final ReceiveNotifier notifier;
  private final Runnable discardWaiting;
  private final ConsumerCanceller canceller;
  private final CompletableFuture<Boolean> accepted = new CompletableFuture<>(); // false if closed
  private volatile @Nullable ChannelLoss loss; // null unless the channel was lost

  // The lock of the subscription guards these fields.
  private State state = State.CONSUMING;
  private final List<Runnable> onClosed = new ArrayList<>(2);
  private boolean notifiesOfDeliveries;
  private long received;
  private long lastActivityNanos = System.nanoTime() - IDLE_NANOS;

  SubscriptionLifecycle(
      AmqpConnection connection,
      ConnectionTimer timer,
      ChannelParts parts,
      @Nullable OrderedPrefetch ordered,
      ReceiveNotifier notifier,
      Runnable discardWaiting) {
    this.connection = connection;
    this.timer = timer;
    this.parts = parts;
    this.queue = parts.queue();
    this.ordered = ordered;
    this.notifier = notifier;
    this.discardWaiting = discardWaiting;
    this.canceller = new ConsumerCanceller(parts);
  }

  /** Needs the lock. */
  boolean isStopped() {
    return state == State.STOPPED;
  }

  /** Needs the lock. */
  boolean isClosed() {
    return state == State.CLOSED;
  }

  void acceptedByBroker() {
    accepted.complete(true);
  }

  /** Completes when the broker has accepted a consumer, or the channel has ended. */
  public CompletableFuture<?> subscribed() {
    return accepted;
  }

  public boolean wasLostBy(ChannelLoss.Cause cause) {
    ChannelLoss known = loss;
    return known != null && known.cause() == cause;
  }

  /** Returns null unless the channel was lost. */
  public @Nullable ChannelLoss loss() {
    return loss;
  }

  /** Returns whether the broker had accepted a consumer on this channel before it was lost. */
  public boolean wasLostWhileConsuming() {
    return accepted.getNow(false) && loss != null;
  }

  /** Returns an unacknowledged message that is near the limit, or null. */
  @Nullable ReceivedMessage near(DeliveryLimit limit) {
    synchronized (parts.lock()) {
      return (ReceivedMessage)
          parts
              .deliveries()
              .oldestUnsettled(each -> limit.isNear(((ReceivedMessage) each).countedDeliveries()));
    }
  }

  /**
   * Adds an action that runs when the channel is lost or closed. If the channel is already closed,
   * runs the action now.
   */
  public void onClosed(Runnable action) {
    synchronized (parts.lock()) {
      if (!isClosed()) {
        onClosed.add(action);
        return;
      }
    }
    action.run();
  }

  /** Must be called with the lock, after each delivery. */
  void received(long now) {
    received++;
    lastActivityNanos = now;
    if (notifiesOfDeliveries) {
      parts.lock().notifyAll();
    }
  }

  /** Must be called with the lock if the broker may soon send messages. */
  void expectMessages() {
    lastActivityNanos = System.nanoTime();
  }

  /**
   * Stops the deliveries. {@code polled} counts the engine's messages, and is read with the lock.
   */
  void stop(IntSupplier polled, Duration timeout) {
    int acksToCome;
    synchronized (parts.lock()) {
      if (state != State.CONSUMING) {
        return;
      }
      state = State.STOPPED;
      acksToCome = polled.getAsInt() + parts.deliveries().unsent();
    }
    canceller.stop(acksToCome, timeout);
  }

  /** Stops reporting events of this channel to the consumer engine. */
  public void stopNotifications() {
    notifier.stop();
  }

  /** Closes the channel. The broker then requeues all unacknowledged messages. */
  public void close(long deadline) {
    prepare(deadline);
    if (markClosed(null)) {
      closeChannel(deadline);
    }
  }

  /** Waits for the messages and acknowledgements that are on their way. */
  private void prepare(long deadline) {
    synchronized (parts.lock()) {
      if (queue.mayBeQuorum()) {
        awaitIdle(deadline);
      }
      if (ordered == null) {
        return;
      }
      ordered.awaitComplete(deadline);
      parts.acks().flush(deadline);
      if (isClosed() || received < ConsumerCanceller.MAX_PENDING_COMMANDS) {
        return;
      }
    }
    runUntil(deadline, () -> PendingAcks.await(parts, deadline));
  }

  /**
   * Waits until no message can be on its way from the broker, or until there was no delivery or
   * acknowledgement for 200 ms. It does not wait for messages that come too slowly to fill the
   * prefetch in another 200 ms, because other consumers could handle them meanwhile.
   */
  private void awaitIdle(long deadline) {
    notifiesOfDeliveries = true;
    long receivedBefore = received;
    long began = System.nanoTime();
    while (!isClosed() && !parts.switcher().isPrefetchExhausted()) {
      long now = System.nanoTime();
      if (now - began > IDLE_NANOS) {
        if (received - receivedBefore < parts.switcher().unusedPrefetch()) {
          return;
        }
        receivedBefore = received;
        began = now;
      }
      long nanos = Math.min(deadline - now, lastActivityNanos + IDLE_NANOS - now);
      if (nanos <= 0) {
        return;
      }
      try {
        parts.lock().wait(nanos / 1_000_000 + 1);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  private void closeChannel(long deadline) {
    Threads.run("floatvalve-rabbit-guard", connection::abortIfWriteIsStuck);
    runUntil(
        deadline,
        () -> {
          if (queue.mayBeQuorum() && !queue.ordered()) {
            canceller.cancelAll();
          }
          AmqpConnection.abort(parts.channel());
        });
  }

  private static void runUntil(long deadline, Runnable commands) {
    Threads.join(
        Threads.start("floatvalve-rabbit-close", commands),
        Duration.ofNanos(Math.max(0, deadline - System.nanoTime())));
  }

  void handleShutdown(ShutdownSignalException signal) {
    closeAfter(ChannelLoss.ofClose(signal, oldestUnsettled()));
  }

  /**
   * The queue was deleted or has moved to another node. From 4.3 on, a quorum queue also cancels a
   * consumer at its timeout, with the same frame.
   */
  void cancelledByBroker() {
    boolean mayTimeOut = queue.version().isAtLeast(4, 3) && queue.mayBeQuorum();
    closeAfter(ChannelLoss.ofCancel(queue.name(), mayTimeOut ? oldestUnsettled() : null));
  }

  private @Nullable ReceivedMessage oldestUnsettled() {
    synchronized (parts.lock()) {
      return (ReceivedMessage) parts.deliveries().oldestUnsettled();
    }
  }

  /**
   * Closes the channel after a failure, and notifies the engine, which then opens another channel.
   * Called without the lock.
   *
   * @param connection whether the whole connection has failed, and not only this channel
   * @param detail the reason, for logs and events
   */
  void closeAfterFailure(boolean connection, String detail) {
    // A command that waits for its answer can fail before the loss of its connection is reported.
    closeAfter(ChannelLoss.of(connection || !parts.channel().getConnection().isOpen(), detail));
  }

  private void closeAfter(ChannelLoss cause) {
    if (!markClosed(cause)) {
      return;
    }
    if (cause.connection()) {
      warnIfMessagesMayBeStuck();
    }
    notifier.reportLoss(cause.connection(), cause.explain(queue.name()));
    if (parts.channel().isOpen()) {
      Threads.start("floatvalve-rabbit-close", () -> AmqpConnection.abort(parts.channel()));
    }
  }

  /** The client cannot tell a crashed node from a lost connection, which leaves nothing stuck. */
  private void warnIfMessagesMayBeStuck() {
    int messages;
    synchronized (parts.lock()) {
      messages = parts.switcher().unacknowledgedOfCancelled();
    }
    if (messages > 0
        && queue.mayBeQuorum()
        && !queue.version().isAtLeast(4, 3)
        && !queue.isSingleActive()) {
      LOG.warn(
          "Queue '{}': the connection was lost while {} messages of a cancelled consumer were"
              + " unacknowledged. If its node has crashed, RabbitMQ before 4.3 may not requeue them."
              + " If they stay unacknowledged after that node has returned, restart the other nodes"
              + " one by one",
          queue.name(),
          messages);
    }
  }

  /**
   * Marks the channel as closed, and removes the waiting messages from the buffer. The broker
   * redelivers them. Returns false if the channel was already closed.
   */
  private boolean markClosed(@Nullable ChannelLoss cause) {
    synchronized (parts.lock()) {
      if (isClosed()) {
        return false;
      }
      state = State.CLOSED;
      loss = cause;
      discardWaiting.run();
      if (cause != null && cause.connection()) {
        // This object stays until the broker is back, and `near` needs only one message.
        parts
            .deliveries()
            .releaseAllButHighest(each -> ((ReceivedMessage) each).countedDeliveries());
      }
      parts.lock().notifyAll();
    }
    accepted.complete(false);
    timer.remove(parts.acks());
    connection.removeListener(notifier);
    onClosed.forEach(Runnable::run); // the list does not change any more
    return true;
  }
}
