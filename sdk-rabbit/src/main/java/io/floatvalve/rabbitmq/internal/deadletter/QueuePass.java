package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * One pass through a queue: it receives each message that was there at its start, once, and leaves
 * out those that its reader has moved to the end. Used by one thread.
 *
 * <p>It receives single messages with {@code basic.get}. If it may read ahead, it receives several
 * at once as {@link Deliveries}. They are requeued if they do not fit into memory, or if the
 * application turns so slow that the consumer timeout threatens. That counts as a delivery, so from
 * then on the pass no longer reads ahead.
 */
final class QueuePass {
  private final AmqpConnection connection;
  private final String queue;
  private final String reader;
  private final boolean countsDeliveries;
  private final OtherReaders others;
  private final RepeatedLetters repeated = new RepeatedLetters();
  private final Deque<GetResponse> ahead = new ArrayDeque<>();
  private final List<Long> toRequeue = new ArrayList<>();
  private Channel channel;
  private boolean readsAhead;
  private boolean hasPriorities;
  private long remaining = Long.MAX_VALUE; // until the first message tells the number
  private long moved;
  private long fetches;
  private long fetchedNanos;

  QueuePass(
      AmqpConnection connection,
      String queue,
      String reader,
      boolean countsDeliveries,
      boolean readsAhead,
      OtherReaders others)
      throws IOException {
    this.connection = connection;
    this.queue = queue;
    this.reader = reader;
    this.countsDeliveries = countsDeliveries;
    this.readsAhead = readsAhead;
    this.others = others;
    // From 4.3 on, a quorum queue ranks a message without a priority above one with priority 0.
    hasPriorities = isQuorumFrom43();
    channel = openChannel();
  }

  /**
   * With 32 open commands, a channel buffers acknowledgements for a quorum queue, and can lose them
   * when it closes. In a transaction, all those of one consumer or {@code basic.get} are one
   * command.
   */
  private Channel openChannel() throws IOException {
    Channel opened = connection.newChannel();
    opened.txSelect();
    return opened;
  }

  private boolean isQuorumFrom43() {
    return countsDeliveries && connection.version().isAtLeast(4, 3);
  }

  boolean readsAhead() {
    return readsAhead;
  }

  boolean hasFetchedMessages() {
    return !ahead.isEmpty();
  }

  boolean hasEnded() {
    return remaining == 0;
  }

  /** Counts messages that the reader has published to the end of the queue. */
  void movedToEnd(int count) {
    moved += count;
  }

  /**
   * Receives up to this many messages. While the pass reads ahead, the reader must first settle all
   * earlier ones.
   */
  void fetch(long wanted) throws IOException {
    if (!toRequeue.isEmpty()) {
      requeue();
    }
    long available = readsAhead && wanted > 1 ? leftOf(channel.messageCount(queue)) : 0;
    int count = (int) Math.min(wanted, available);
    // The broker also counts 0 if a quorum queue answers slowly, so only basic.get finds the end.
    if (count > 1) {
      Deliveries deliveries = Deliveries.receive(channel, queue, count);
      ahead.addAll(deliveries.kept());
      toRequeue.addAll(deliveries.dropped());
      remaining = available;
    } else {
      fetchOne();
    }
    fetches++;
    fetchedNanos = System.nanoTime();
  }

  private void fetchOne() throws IOException {
    GetResponse response = channel.basicGet(queue, false);
    if (response == null) {
      remaining = 0;
      return;
    }
    ahead.add(response);
    long ready = Integer.toUnsignedLong(response.getMessageCount()) + 1;
    others.expect(ready);
    remaining = Math.max(1, leftOf(ready));
  }

  /**
   * Messages may have expired meanwhile. Without priorities, all moved ones are behind the rest.
   */
  private long leftOf(long ready) {
    return Math.min(remaining, hasPriorities ? ready : ready - moved);
  }

  /** Returns the next message that was fetched, or null if there is none. */
  @Nullable StoredDeadLetter poll() {
    if (System.nanoTime() - fetchedNanos > DeadLetterReader.TIMEOUT.toNanos()) {
      toRequeue.addAll(0, ahead.stream().map(each -> each.getEnvelope().getDeliveryTag()).toList());
      ahead.clear();
    }
    while (!ahead.isEmpty()) {
      StoredDeadLetter letter = new StoredDeadLetter(ahead.remove());
      if (!letter.wasMovedBy(reader)) {
        remaining--;
        others.received();
        hasPriorities |= letter.hasRaisedPriority();
        return letter;
      }
      if (isQuorumFrom43()) {
        repeated.add(fetches, letter);
      }
      // Without priorities, a moved message marks the end. Otherwise, lower ones can follow it.
      if (!hasPriorities) {
        remaining = 0;
        ahead.clear();
      }
    }
    return null;
  }

  void acknowledge(Collection<Long> tags) throws IOException {
    for (long tag : tags) {
      channel.basicAck(tag, false);
    }
    if (!tags.isEmpty()) {
      channel.txCommit();
    }
  }

  private void requeue() throws IOException {
    readsAhead = false;
    if (countsDeliveries) {
      replaceChannel();
    } else {
      for (long tag : toRequeue) {
        channel.basicReject(tag, true);
      }
      channel.txCommit();
    }
    toRequeue.clear();
  }

  /**
   * Without a delivery limit, a quorum queue before 4.3 would put a rejected message at its end.
   */
  private void replaceChannel() throws IOException {
    repeated.requeue(channel, queue);
    long expected = channel.messageCount(queue) + toRequeue.size();
    release();
    channel = openChannel();
    long deadline = System.nanoTime() + DeadLetterReader.TIMEOUT.toNanos();
    while (channel.messageCount(queue) < expected && deadline - System.nanoTime() > 0) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
  }

  /** Requeues the messages that were not acknowledged, and waits for the broker. */
  void close() throws IOException, TimeoutException {
    repeated.requeue(channel, queue);
    channel.close();
  }

  /** Like {@link #close}, but ignores failures. */
  void release() {
    AmqpConnection.abort(channel);
  }
}
