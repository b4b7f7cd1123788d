package io.floatvalve.rabbitmq.internal.retry;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.DeliveryFailureListener;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.delivery.AckSender;
import io.floatvalve.rabbitmq.internal.delivery.Subscriber;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker;
import io.floatvalve.rabbitmq.internal.message.DeliveryTracker.ConsumerDeliveries;
import io.floatvalve.rabbitmq.internal.prefetch.OtherConsumers;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;

/**
 * The AMQP channel on which a consumer receives and acknowledges the messages of its retry queue.
 * Retries have a channel of their own, so that they stay in memory when the broker closes the
 * channel of the consumed queue, and the other way round.
 *
 * <p>The channel has at most one AMQP consumer at a time. To change the prefetch, {@link
 * RetryConsumer} cancels it and starts another one. The messages of the cancelled consumer can
 * still be acknowledged. Acknowledgements are sent in batches. They can be held back before a
 * cancel, so that a quorum queue sends no further messages, which the cancel would requeue.
 * Thread-safe.
 */
final class RetryChannel implements AckSender.Subscription {
  private static final Duration ACK_DELAY = Duration.ofMillis(2);
  private static final long QUIET_NANOS = 200_000_000L;
  private static final long MAX_QUIET_WAIT_NANOS = 1_000_000_000L;

  /**
   * Retries are unacknowledged on purpose. From RabbitMQ 4.3 on, quorum queues read this argument.
   * Other queues reject it there, and have no consumer timeout.
   */
  private static final Map<String, Object> QUORUM_ARGUMENTS =
      Map.of("x-consumer-timeout", Duration.ofDays(7).toMillis());

  /** Is called on the reader thread of RabbitMQ's client, without the lock of the channel. */
  interface Listener extends DeliveryFailureListener {
    void received(RetryMessage message);

    void cancelledByBroker(RetryChannel channel);

    void closedByBroker(RetryChannel channel, ShutdownSignalException signal);
  }

  private final Channel channel;
  private final String queue;
  private final QueueType type;
  private final int defaultPriority;
  private final Subscriber subscriber;
  private final ConnectionTimer timer;
  private final Listener listener;

  private volatile long lastActivityNanos = System.nanoTime() - QUIET_NANOS;
  private volatile boolean unanswered; // a request to a crashed node takes a minute

  private int consumers; // used by the thread that changes the consumer

  // The lock of this object guards the following fields. It is not held during I/O.
  private final DeliveryTracker deliveries = new DeliveryTracker();
  private final AckSender acks;
  private ConsumerDeliveries current = new ConsumerDeliveries();
  private long drainedNanos = System.nanoTime() - OtherConsumers.COUNT_LAG_NANOS;

  private boolean closed;

  /** Opens the channel. Waits for the broker. */
  RetryChannel(AmqpConnection connection, String queue, QueueType type, Listener listener)
      throws IOException {
    this.queue = queue;
    this.type = type;
    this.defaultPriority = type == QueueType.QUORUM && connection.version().isAtLeast(4, 3) ? 4 : 0;
    this.listener = listener;
    this.timer = connection.timer();
    this.channel = connection.newChannel();
    this.subscriber = new Subscriber(connection, channel, type);
    this.acks = new AckSender(this, channel, timer, ACK_DELAY, this, deliveries);
    timer.add(acks);
    // Without a default consumer, RabbitMQ's client throws for an unknown consumer tag.
    channel.setDefaultConsumer(new Deliveries());
    connection.addShutdownListener(channel, signal -> listener.closedByBroker(this, signal));
  }

  /** Returns the priority that the queue gives a message without one. */
  int defaultPriority() {
    return defaultPriority;
  }

  /** Starts a consumer. Waits for the broker. */
  void consume(int prefetch) throws IOException {
    consumers++;
    Map<String, Object> arguments = type == QueueType.QUORUM ? QUORUM_ARGUMENTS : Map.of();
    unanswered = true;
    subscriber.consume(queue, prefetch, consumerTag(), false, arguments, new Deliveries());
    unanswered = false;
    lastActivityNanos = System.nanoTime();
  }

  private String consumerTag() {
    return "floatvalve-retries-" + consumers;
  }

  /** Cancels the consumer, whose messages stay unacknowledged. Waits for the broker. */
  void cancel() throws IOException {
    unanswered = true;
    channel.basicCancel(consumerTag());
    unanswered = false;
    synchronized (this) {
      deliveries.resume(current);
      current = new ConsumerDeliveries();
      acks.runAt(0);
    }
  }

  /**
   * Suspends acknowledgements until {@link #cancel}, if at least this much of the prefetch is used.
   * They would let a quorum queue send messages that the cancellation then requeues.
   */
  synchronized boolean suspendAcksIfUsed(int prefetch) {
    boolean used = current.outstanding() >= prefetch;
    if (used) {
      deliveries.suspend(current);
    }
    return used;
  }

  /** Suspends the acknowledgements until {@link #cancel} at the latest, or resumes them. */
  synchronized void suspendAcks(boolean suspend) {
    if (suspend && !current.isSuspended()) {
      deliveries.suspend(current);
    } else if (!suspend && current.isSuspended()) {
      deliveries.resume(current);
      acks.runAt(0);
    }
  }

  /** Gives deliveries and acknowledgements of a quorum queue the time to arrive. */
  void awaitQuiet() {
    long start = System.nanoTime();
    while (type != QueueType.CLASSIC
        && System.nanoTime() - lastActivityNanos < QUIET_NANOS
        && System.nanoTime() - start < MAX_QUIET_WAIT_NANOS) {
      LockSupport.parkNanos(QUIET_NANOS / 10);
    }
  }

  /**
   * A quorum queue counts a cancelled consumer until it has learned that its messages are settled.
   */
  synchronized boolean mayCountCancelledConsumer() {
    return type != QueueType.CLASSIC
        && (deliveries.outstanding() > current.outstanding()
            || System.nanoTime() - drainedNanos < OtherConsumers.COUNT_LAG_NANOS);
  }

  /** Returns the time by which the messages of this channel are due. */
  long now() {
    return timer.now();
  }

  synchronized int usedPrefetch() {
    return current.outstanding();
  }

  /** Returns whether the consumer that received this message still exists. */
  synchronized boolean hasConsumerOf(RetryMessage message) {
    return !closed && message.consumer() == current;
  }

  /** Sends the acknowledgement a moment later, unless the channel is closed. */
  synchronized void ack(RetryMessage message) {
    if (!closed && deliveries.ack(message)) {
      if (message.consumer() != current) {
        drainedNanos = System.nanoTime();
      }
      acks.runAt(timer.now() + ACK_DELAY.toNanos());
    }
  }

  @Override
  public boolean isClosed() {
    return closed;
  }

  /** Returns 0, so that each write contains all acknowledgements. */
  @Override
  public int ackBatch() {
    return 0;
  }

  @Override
  public void expectMessages() {
    lastActivityNanos = System.nanoTime();
  }

  /** Returns how many acknowledgements were not written before this {@link System#nanoTime}. */
  int flush(long deadline) {
    return acks.flush(deadline);
  }

  /** Closes the channel on the returned thread. The broker requeues what is unacknowledged. */
  synchronized Thread close() {
    closed = true;
    notifyAll();
    timer.remove(acks);
    return Threads.start(
        "floatvalve-rabbit-close",
        () -> {
          if (unanswered) {
            AmqpConnection.abortAfterPendingRequests(channel);
          } else if (channel.isOpen()) {
            awaitQuiet();
            AmqpConnection.abort(channel);
          }
        });
  }

  @Override
  public String toString() {
    return "RetryChannel[" + queue + "]";
  }

  private final class Deliveries extends DefaultConsumer implements DeliveryFailureListener {
    Deliveries() {
      super(channel);
    }

    @Override
    public void handleDelivery(
        String tag, Envelope envelope, BasicProperties properties, byte[] body) {
      lastActivityNanos = System.nanoTime();
      RetryMessage message;
      synchronized (RetryChannel.this) {
        if (closed) {
          return;
        }
        message =
            new RetryMessage(RetryChannel.this, current, queue, envelope, properties, body, now());
        deliveries.track(message);
      }
      listener.received(message);
    }

    @Override
    public void handleCancel(String tag) {
      listener.cancelledByBroker(RetryChannel.this);
    }

    @Override
    public void deliveryFailed(String reason) {
      listener.deliveryFailed(reason);
    }
  }
}
