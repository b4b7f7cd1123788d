package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.DefaultConsumer;
import com.rabbitmq.client.Envelope;
import com.rabbitmq.client.ShutdownSignalException;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Consumes the retry queue of one consumer. Keeps each message unacknowledged until the time of its
 * next attempt. Then the message is ready for a handler. Thread-safe.
 */
final class RetrySubscription implements AckWriter.AckSource {
  /*
   * No thread holds the lock of this object while it calls RabbitMQ's client. The client's reader
   * thread adds messages. The thread of the `AckWriter` moves messages from `waiting` to `ready`,
   * and writes acknowledgements. Separate threads subscribe and cancel, one at a time: `changing`
   * is true while one of them runs.
   */
  private static final Logger LOG = LoggerFactory.getLogger(RetrySubscription.class);
  private static final int FIRST_PREFETCH = 32;

  /**
   * This limit is high, because the broker delivers messages in the order of the queue. With a low
   * limit, many messages with a long delay would block later messages with a short delay.
   */
  private static final int MAX_PREFETCH = 10_000;

  /** The estimated memory that a message takes in addition to its body and headers. */
  private static final int OBJECT_BYTES = 1_000;

  /**
   * If a server sends more unacknowledged messages than this, the connection is closed, to protect
   * the memory.
   */
  private static final int MAX_UNACKNOWLEDGED = MAX_PREFETCH + MAX_PREFETCH / 2;

  private static final long SECOND = 1_000_000_000L;

  /**
   * A message that waits longer is moved to the end of the retry queue, because the broker closes
   * the channel if a message is unacknowledged for 30 minutes.
   */
  private static final long MAX_WAIT_NANOS = 600 * SECOND;

  private static final int MAX_MOVED_TO_END_PER_SECOND = 250;
  private static final long ACK_DELAY_NANOS = 2_000_000L;

  private final AmqpConnection connection;
  private final Channel channel;
  private final String source;
  private final String queue;
  private final long maxBytes;
  private final CopySender copies;
  private final ReceiveNotifier notifier;
  private final AckWriter ackWriter;
  private final LossListener onLost;

  private volatile int readyCount;
  private volatile long nextWriteNanos = AckWriter.NEVER;

  // The lock of this object guards all of the following fields.
  private final PriorityQueue<RetryMessage> waiting =
      new PriorityQueue<>(Comparator.comparingLong(m -> m.retryNanos));
  private final ArrayDeque<RetryMessage> ready = new ArrayDeque<>();
  private final ArrayDeque<Long> acked = new ArrayDeque<>();
  private final ArrayDeque<RetryMessage> requeued = new ArrayDeque<>();
  private int unacknowledged;
  private long largestBytes;

  /** The delivery tag of the latest message. */
  private long lastTag;

  /**
   * The last delivery tag of the deleted retry queue, or 0. Messages up to this tag cannot be
   * acknowledged.
   */
  private long deletedTag;

  /** Whether the retry queue was deleted, and was not created again yet. */
  private boolean deleted;

  /** The consumer tag, or null if there is no consumer. */
  private @Nullable String consumerTag;

  /** How many consumers were created. Each has a new consumer tag. */
  private int consumers;

  private int prefetch;
  private boolean changing;

  private boolean stopped;
  private boolean writing;
  private boolean closed;
  private long nextCheck;

  /** Is notified when the channel of the subscription was lost. */
  interface LossListener {
    /**
     * The channel was lost.
     *
     * @param connection whether the whole connection was lost, and not only this channel
     * @param detail the reason, for logs and events
     */
    void lost(boolean connection, String detail);
  }

  /**
   * Creates a subscription that begins to consume when {@link #start} is called.
   *
   * @param channel a channel that only this object uses
   * @param source the queue to which the retry queue belongs
   * @param maxBytes the memory limit for the messages of the retry queue, in bytes
   * @param onLost called if the channel was lost
   */
  RetrySubscription(
      AmqpConnection connection,
      Channel channel,
      String source,
      long maxBytes,
      CopySender copies,
      ReceiveNotifier notifier,
      LossListener onLost)
      throws IOException {
    this.connection = connection;
    this.channel = channel;
    this.source = source;
    this.queue = FailureQueues.retryQueue(source);
    this.maxBytes = maxBytes;
    this.copies = copies;
    this.notifier = notifier;
    this.onLost = onLost;
    this.ackWriter = connection.ackWriter();
    ackWriter.add(this);
    // RabbitMQ's client passes messages with an unknown consumer tag to this consumer. Without it,
    // the client would throw an exception.
    channel.setDefaultConsumer(new RetryConsumer());
    connection.addShutdownListener(channel, this::handleChannelClosed);
  }

  String queue() {
    return queue;
  }

  CopySender copies() {
    return copies;
  }

  /** Starts to consume, if there is no consumer. Does not wait. */
  synchronized void start() {
    if (consumerTag == null) {
      replaceConsumer(Math.min(FIRST_PREFETCH, maxPrefetch()));
    }
  }

  private int maxPrefetch() {
    return (int) Math.max(1, Math.min(MAX_PREFETCH, maxBytes / Math.max(1, largestBytes)));
  }

  /**
   * Cancels the consumer. If the prefetch is not 0, then starts another consumer with this
   * prefetch. Caller must hold the lock.
   */
  private void replaceConsumer(int newPrefetch) {
    if (!changing && !closed) {
      changing = true;
      Threads.start("floatvalve-rabbit-retries", () -> resubscribe(newPrefetch));
    }
  }

  private void resubscribe(int newPrefetch) {
    try {
      String tag;
      synchronized (this) {
        tag = consumerTag;
        consumerTag = null;
      }
      if (tag != null) {
        channel.basicCancel(tag);
        requeue(removeUnprocessed());
      } else if (newPrefetch > 0) {
        // The queue may have been deleted while it had no consumer. The broker reports a deletion
        // only to consumers.
        FailureQueues.createQueueIfMissing(connection, queue, source);
      }
      if (newPrefetch > 0 && !isDeleted()) {
        subscribe(newPrefetch);
      }
    } catch (IOException | RuntimeException e) {
      // If the channel was lost, the shutdown listener reports it to the engine.
      LOG.debug("subscribing to {} failed", queue, e);
    } finally {
      finishConsumerChange();
    }
  }

  private synchronized void finishConsumerChange() {
    changing = false;
    notifyAll();
    if (deleted && !closed) {
      startRecreatingQueue();
    }
    scheduleAckWrite(ackWriter.now() + SECOND);
  }

  private synchronized boolean isDeleted() {
    return deleted;
  }

  private void subscribe(int newPrefetch) throws IOException {
    String tag;
    synchronized (this) {
      tag = queue + "-" + ++consumers;
    }
    QueueType type =
        Subscriber.needsQueueType(connection) ? QueueType.of(connection, queue) : QueueType.UNKNOWN;
    new Subscriber(connection, channel, type)
        .consume(queue, newPrefetch, tag, false, Map.of(), new RetryConsumer());
    synchronized (this) {
      consumerTag = tag;
      prefetch = newPrefetch;
    }
  }

  /**
   * Returns all messages that were not passed to a handler, and removes them from this object. The
   * broker is not notified.
   */
  private synchronized List<RetryMessage> removeUnprocessed() {
    List<RetryMessage> all = new ArrayList<>(ready);
    all.addAll(waiting);
    ready.clear();
    waiting.clear();
    readyCount = 0;
    return all;
  }

  private synchronized void requeue(List<RetryMessage> messages) {
    for (RetryMessage each : messages) {
      requeue(each);
    }
  }

  /** The consumer of the retry queue. Its methods run on the reader thread of RabbitMQ's client. */
  private final class RetryConsumer extends DefaultConsumer {
    RetryConsumer() {
      super(channel);
    }

    @Override
    public void handleDelivery(
        String tag, Envelope envelope, BasicProperties properties, byte[] body) {
      addReceived(new RetryMessage(queue, envelope, properties, body, ackWriter.now()));
    }

    @Override
    public void handleCancel(String tag) {
      cancelledByBroker();
    }
  }

  private void addReceived(RetryMessage message) {
    synchronized (this) {
      if (closed) {
        return;
      }
      unacknowledged++;
      lastTag = message.tag();
      largestBytes = Math.max(largestBytes, OBJECT_BYTES + message.bytes());
      waiting.add(message);
      scheduleAckWrite(Math.min(message.retryNanos, ackWriter.now() + SECOND));
      if (unacknowledged <= MAX_UNACKNOWLEDGED) {
        return;
      }
    }
    onLost.lost(true, "the server sends more than the prefetch of " + MAX_PREFETCH + " allows");
    connection.socket().abort();
  }

  /**
   * Called when somebody has deleted the retry queue, or the node of a classic queue has stopped.
   * Creates a deleted queue again, and publishes the unhandled messages to it.
   */
  private synchronized void cancelledByBroker() {
    if (closed) {
      return;
    }
    LOG.warn(
        "Queue '{}' was deleted, or its node has stopped. Floatvalve creates a deleted queue"
            + " again, and publishes the unhandled messages to it",
        queue);
    consumerTag = null;
    deleted = true;
    deletedTag = lastTag;
    unacknowledged = 0;
    acked.clear();
    waiting.addAll(requeued);
    requeued.clear();
    if (!changing) {
      startRecreatingQueue();
    }
  }

  /** Starts a thread that creates the queue again. Caller must hold the lock. */
  private void startRecreatingQueue() {
    changing = true;
    Threads.start("floatvalve-rabbit-retries", this::recreateQueue);
  }

  private void recreateQueue() {
    List<RetryMessage> unprocessed = new ArrayList<>();
    boolean unavailable = false;
    for (int attempt = 1; !isClosed(); attempt++) {
      try {
        unprocessed.addAll(ackDeleted());
        if (unavailable && Declarations.exists(connection, queue)) {
          // The node of the queue has started again. The queue still contains its persistent
          // messages, so copies of them would be duplicates.
          unprocessed.removeIf(RetryMessage::isPersistent);
        } else {
          awaitDeletion();
          FailureQueues.createQueueIfMissing(connection, queue, source);
        }
        unprocessed.forEach(this::moveToEnd);
        unprocessed.clear();
        subscribe(FIRST_PREFETCH);
        break;
      } catch (IOException | RuntimeException e) {
        unavailable |= BrokerErrors.isQueueUnavailable(e);
        LOG.warn(
            "Queue '{}' cannot be used. Another attempt follows: {}",
            queue,
            BrokerErrors.detail(e));
        Threads.backOff(attempt);
      }
    }
    finishConsumerChange();
  }

  /**
   * Waits until the deleted queue no longer exists, but at most a second. RabbitMQ 4 cancels the
   * consumers of a quorum queue a moment before it removes the queue.
   */
  private void awaitDeletion() throws IOException {
    long end = System.nanoTime() + SECOND;
    while (System.nanoTime() < end && Declarations.exists(connection, queue)) {
      LockSupport.parkNanos(SECOND / 50);
    }
  }

  /**
   * Acknowledges all messages of the deleted queue. Must be called before the channel consumes from
   * the new queue: a later acknowledgement would remove a message from the new queue.
   *
   * @return the messages that were not passed to a handler
   */
  private List<RetryMessage> ackDeleted() throws IOException {
    List<RetryMessage> unprocessed;
    synchronized (this) {
      while (writing && !closed) {
        boolean unused = await(System.nanoTime() + SECOND);
      }
      deleted = false;
      unprocessed = removeUnprocessed();
    }
    // The delivery tag 0 stands for all unacknowledged messages of the channel.
    channel.basicAck(0, true);
    return unprocessed;
  }

  private synchronized boolean isClosed() {
    return closed;
  }

  /** Returns a message that is ready for a handler, or null. Never waits for the broker. */
  synchronized @Nullable RetryMessage poll() {
    RetryMessage next = ready.poll();
    readyCount = ready.size();
    return next;
  }

  /** Returns how many messages are ready for a handler. */
  int readyCount() {
    return readyCount;
  }

  /**
   * Acknowledges a message. The command to the broker follows a moment later. Returns false if the
   * channel was lost: the broker then redelivers the message.
   */
  synchronized boolean ack(RetryMessage message) {
    if (closed) {
      return false;
    }
    if (message.tag() > deletedTag) {
      acked.add(message.tag());
      scheduleAckWrite(ackWriter.now() + ACK_DELAY_NANOS);
    }
    return true;
  }

  synchronized void requeue(RetryMessage message) {
    if (message.tag() > deletedTag) {
      requeued.add(message);
      scheduleAckWrite(ackWriter.now() + ACK_DELAY_NANOS);
    } else if (deleted) {
      // The retry queue was deleted. The message is published when the queue has been created
      // again.
      waiting.add(message);
    } else {
      moveToEnd(message);
    }
  }

  /** Moves a message to the end of the retry queue. The time of its next attempt stays the same. */
  private void moveToEnd(RetryMessage message) {
    copies.send(
        "",
        queue,
        CopyProperties.forMoveToEnd(message),
        message.body(),
        failure -> {
          if (failure == null) {
            boolean unused = ack(message);
          } else {
            addToWaiting(message);
          }
        });
  }

  private synchronized void addToWaiting(RetryMessage message) {
    waiting.add(message);
    scheduleAckWrite(Math.max(message.retryNanos, ackWriter.now() + SECOND));
  }

  private void scheduleAckWrite(long nanos) {
    if (nanos < nextWriteNanos) {
      nextWriteNanos = nanos;
      ackWriter.wakeAt(nanos);
    }
  }

  @Override
  public long nextWriteNanos() {
    return nextWriteNanos;
  }

  @Override
  public void writeAcks(WriteBuffer out) {
    long now = ackWriter.now();
    boolean newlyReady = false;
    List<Long> acksNow;
    List<RetryMessage> requeuesNow;
    List<RetryMessage> toMove = List.of();
    synchronized (this) {
      nextWriteNanos = AckWriter.NEVER;
      if (closed) {
        return;
      }
      for (RetryMessage next = waiting.peek();
          next != null && next.retryNanos <= now;
          next = waiting.peek()) {
        ready.add(waiting.remove());
        newlyReady = true;
      }
      readyCount = ready.size();
      acksNow = new ArrayList<>(acked);
      acked.clear();
      requeuesNow = new ArrayList<>(requeued);
      requeued.clear();
      unacknowledged -= acksNow.size() + requeuesNow.size();
      writing = true;
      if (now >= nextCheck) {
        nextCheck = now + SECOND;
        toMove = adaptPrefetch(now);
      }
      RetryMessage next = waiting.peek();
      if (next != null) {
        scheduleAckWrite(Math.min(next.retryNanos, nextCheck));
      } else if (unacknowledged > 0 || consumerTag == null) {
        scheduleAckWrite(nextCheck);
      }
    }
    writeAcksAndRequeues(out, acksNow, requeuesNow);
    if (newlyReady) {
      notifier.messageAvailable();
    }
    toMove.forEach(this::moveToEnd);
  }

  /**
   * Changes the prefetch if necessary. Called once a second. Returns the messages that must be
   * moved to the end of the queue.
   */
  private List<RetryMessage> adaptPrefetch(long now) {
    if (consumerTag == null) {
      if (!stopped) {
        replaceConsumer(Math.min(FIRST_PREFETCH, maxPrefetch()));
      }
      return List.of();
    }
    boolean full = 10 * unacknowledged >= 9 * prefetch;
    int max = maxPrefetch();
    if ((full && max >= 2 * prefetch) || 2 * max <= prefetch) {
      replaceConsumer(max);
      return List.of();
    }
    Set<RetryMessage> toMove = new HashSet<>();
    if (full) {
      waiting.stream()
          .sorted(Comparator.comparingLong((RetryMessage m) -> m.retryNanos).reversed())
          .limit(MAX_MOVED_TO_END_PER_SECOND)
          .filter(m -> m.retryNanos > now + SECOND)
          .forEach(toMove::add);
    }
    for (var each : List.of(waiting, ready)) {
      for (RetryMessage m : each) {
        if (now - m.receivedNanos > MAX_WAIT_NANOS) {
          toMove.add(m);
        }
      }
    }
    waiting.removeAll(toMove);
    ready.removeAll(toMove);
    readyCount = ready.size();
    return List.copyOf(toMove);
  }

  private void writeAcksAndRequeues(
      WriteBuffer out, List<Long> acksNow, List<RetryMessage> requeuesNow) {
    try {
      out.ignoreFlushes();
      try {
        for (long tag : acksNow) {
          channel.basicAck(tag, false);
        }
        for (RetryMessage each : requeuesNow) {
          channel.basicNack(each.tag(), false, true);
        }
      } finally {
        out.allowFlushes();
      }
      out.flushAll();
    } catch (IOException | RuntimeException e) {
      // The shutdown listener reports the reason to the engine.
      LOG.debug("the channel of {} was lost", queue, e);
    }
    synchronized (this) {
      writing = false;
      // If the queue was deleted, the broker may not have requeued these messages. So they are
      // published to the new queue.
      if (deleted) {
        waiting.addAll(requeuesNow);
      }
      notifyAll();
    }
  }

  /**
   * Waits until all acknowledgements are written to the socket. Returns how many were not written
   * before the deadline.
   *
   * @param deadlineNanos a value of {@link System#nanoTime}
   */
  synchronized int flush(long deadlineNanos) {
    while (!closed && (writing || acked.size() + requeued.size() > 0)) {
      scheduleAckWrite(ackWriter.now());
      if (!await(deadlineNanos)) {
        return acked.size() + requeued.size();
      }
    }
    return 0;
  }

  /**
   * Cancels the consumer, and requeues the messages that were not passed to a handler. Waits for
   * the broker.
   *
   * @param deadlineNanos a value of {@link System#nanoTime}
   */
  synchronized void stop(long deadlineNanos) {
    stopped = true;
    while (!closed && changing) {
      if (!await(deadlineNanos)) {
        return;
      }
    }
    replaceConsumer(0);
    while (!closed && changing) {
      if (!await(deadlineNanos)) {
        return;
      }
    }
  }

  /**
   * Waits until another thread calls {@code notifyAll}. Returns false after the deadline. Caller
   * must hold the lock.
   */
  @SuppressWarnings("WaitNotInLoop") // the loop is in the callers
  private boolean await(long deadlineNanos) {
    long millis = (deadlineNanos - System.nanoTime()) / 1_000_000;
    if (millis <= 0) {
      return false;
    }
    try {
      wait(millis);
      return true;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    }
  }

  private void handleChannelClosed(ShutdownSignalException signal) {
    if (!isClosed()) {
      onLost.lost(signal.isHardError(), BrokerErrors.detail(signal));
    }
  }

  /** Closes the channel. The broker then requeues all unacknowledged messages. Does not wait. */
  void close() {
    synchronized (this) {
      if (closed) {
        return;
      }
      closed = true;
      waiting.clear();
      ready.clear();
      readyCount = 0;
      notifyAll();
    }
    ackWriter.remove(this);
    copies.close();
    if (channel.isOpen()) {
      Threads.start("floatvalve-rabbit-close", () -> AmqpConnection.abort(channel));
    }
  }

  @Override
  public String toString() {
    return "RetrySubscription[" + queue + "]";
  }
}
