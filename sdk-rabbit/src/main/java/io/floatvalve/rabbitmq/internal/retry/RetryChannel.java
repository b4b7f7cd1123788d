package io.floatvalve.rabbitmq.internal.retry;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.subscription.Subscriber;
import io.floatvalve.rabbitmq.internal.topology.QueueType;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One AMQP channel on a retry queue. It has at most one consumer at a time. Thread-safe. */
final class RetryChannel implements ConnectionTimer.Task {
  private static final Logger LOG = LoggerFactory.getLogger(RetryChannel.class);
  private static final long ACK_DELAY_NANOS = 2_000_000L;
  private static final long QUIET_NANOS = 200_000_000L;
  private static final long MAX_QUIET_WAIT_NANOS = 1_000_000_000L;

  /**
   * Retries are unacknowledged on purpose. From RabbitMQ 4.3 on, quorum queues read this argument.
   * Other queues refuse it there, and have no consumer timeout.
   */
  private static final Map<String, Object> QUORUM_ARGUMENTS =
      Map.of("x-consumer-timeout", Duration.ofDays(7).toMillis());

  /** Is called on the reader thread of RabbitMQ's client, without the lock of the channel. */
  interface Listener {
    void received(RetryMessage message);

    void cancelledByBroker(RetryChannel channel);

    void closedByBroker(RetryChannel channel, ShutdownSignalException signal);
  }

  private final Channel channel;
  private final String queue;
  private final QueueType type;
  private final Subscriber subscriber;
  private final ConnectionTimer timer;
  private final Listener listener;
  private volatile long nextRunNanos = ConnectionTimer.NEVER;
  private volatile long lastActivityNanos = System.nanoTime() - QUIET_NANOS;
  private volatile boolean unanswered; // a request to a crashed node takes a minute

  private int consumers; // used by the thread that changes the consumer

  // The lock of this object guards the following fields. It is not held during I/O.
  private final NavigableSet<Long> unsettled = new TreeSet<>();
  private NavigableSet<Long> acked = new TreeSet<>();
  private long lastTag;
  private long lastTagOfCancelled;
  private long drainedNanos = System.nanoTime() - MAX_QUIET_WAIT_NANOS;
  private int usedPrefetch;
  private boolean acksSuspended;
  private boolean writing;
  private boolean closed;

  /** Opens the channel. Waits for the broker. */
  RetryChannel(AmqpConnection connection, String queue, QueueType type, Listener listener)
      throws IOException {
    this.queue = queue;
    this.type = type;
    this.listener = listener;
    this.timer = connection.timer();
    this.channel = connection.newChannel();
    this.subscriber = new Subscriber(connection, channel, type);
    timer.add(this);
    // Without a default consumer, RabbitMQ's client throws for an unknown consumer tag.
    channel.setDefaultConsumer(new Deliveries());
    connection.addShutdownListener(channel, signal -> listener.closedByBroker(this, signal));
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
      lastTagOfCancelled = lastTag;
      usedPrefetch = 0;
      acksSuspended = false;
      writeAt(timer.now());
    }
  }

  /**
   * Suspends acknowledgements until {@link #cancel}, if at least this much of the prefetch is used.
   * They would let a quorum queue send messages that the cancellation then requeues.
   */
  synchronized boolean suspendAcksIfUsed(int prefetch) {
    acksSuspended = usedPrefetch >= prefetch;
    return acksSuspended;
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
        && (unsettled.floor(lastTagOfCancelled) != null
            || System.nanoTime() - drainedNanos < MAX_QUIET_WAIT_NANOS);
  }

  /** Returns the time by which the messages of this channel are due. */
  long now() {
    return timer.now();
  }

  synchronized int usedPrefetch() {
    return usedPrefetch;
  }

  /** Returns whether the consumer that received this message still exists. */
  synchronized boolean hasConsumerOf(RetryMessage message) {
    return !closed && message.tag() > lastTagOfCancelled;
  }

  /** Sends the acknowledgement a moment later, unless the channel is closed. */
  synchronized void ack(RetryMessage message) {
    if (!closed && unsettled.remove(message.tag())) {
      acked.add(message.tag());
      if (message.tag() <= lastTagOfCancelled) {
        drainedNanos = System.nanoTime();
      }
      writeAt(timer.now() + ACK_DELAY_NANOS);
    }
  }

  private void writeAt(long nanos) {
    if (nanos < nextRunNanos) {
      nextRunNanos = nanos;
      timer.wakeAt(nanos);
    }
  }

  @Override
  public long nextRunNanos() {
    return nextRunNanos;
  }

  @Override
  public void run(WriteBuffer out) {
    NavigableSet<Long> tags;
    long firstUnsettled;
    synchronized (this) {
      nextRunNanos = ConnectionTimer.NEVER;
      if (closed || acksSuspended || acked.isEmpty()) {
        return;
      }
      tags = acked;
      acked = new TreeSet<>();
      firstUnsettled = unsettled.isEmpty() ? Long.MAX_VALUE : unsettled.first();
      usedPrefetch -= tags.tailSet(lastTagOfCancelled, false).size();
      writing = true;
    }
    try {
      write(out, tags, firstUnsettled);
    } catch (IOException | RuntimeException e) {
      LOG.debug("{} was lost", this, e); // the shutdown listener reports it
    }
    lastActivityNanos = System.nanoTime();
    synchronized (this) {
      writing = false;
      notifyAll();
    }
  }

  private void write(WriteBuffer out, NavigableSet<Long> tags, long firstUnsettled)
      throws IOException {
    out.ignoreFlushes();
    try {
      Long allUpTo = tags.lower(firstUnsettled);
      if (allUpTo != null) {
        channel.basicAck(allUpTo, true);
      }
      for (long tag : tags.tailSet(firstUnsettled)) {
        channel.basicAck(tag, false);
      }
    } finally {
      out.allowFlushes();
    }
    out.flushAll();
  }

  /** Returns how many acknowledgements were not written before this {@link System#nanoTime}. */
  synchronized int flush(long deadline) {
    Threads.await(this, () -> closed || (!writing && acked.isEmpty()), deadline);
    return acked.size();
  }

  /** Closes the channel on the returned thread. The broker requeues what is unacknowledged. */
  synchronized Thread close() {
    closed = true;
    notifyAll();
    timer.remove(this);
    return Threads.start(
        "floatvalve-rabbit-close",
        () -> {
          if (unanswered) {
            AmqpConnection.abortWhenAnswered(channel);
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

  private final class Deliveries extends DefaultConsumer {
    Deliveries() {
      super(channel);
    }

    @Override
    public void handleDelivery(
        String tag, Envelope envelope, BasicProperties properties, byte[] body) {
      lastActivityNanos = System.nanoTime();
      synchronized (RetryChannel.this) {
        if (closed) {
          return;
        }
        lastTag = envelope.getDeliveryTag();
        unsettled.add(lastTag);
        usedPrefetch++;
      }
      listener.received(
          new RetryMessage(RetryChannel.this, queue, envelope, properties, body, timer.now()));
    }

    @Override
    public void handleCancel(String tag) {
      listener.cancelledByBroker(RetryChannel.this);
    }
  }
}
