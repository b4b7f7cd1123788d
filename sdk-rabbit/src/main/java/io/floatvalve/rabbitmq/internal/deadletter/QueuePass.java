package io.floatvalve.rabbitmq.internal.deadletter;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.internal.spi.DeadLetterReader;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One pass through a queue: it receives each message that was there at its start, once, and leaves
 * out those that its reader has moved to the end. Used by one thread.
 *
 * <p>It receives single messages with {@code basic.get}, and several at once as {@link Deliveries}.
 * Those are requeued if they do not fit into memory, or if the application turns so slow that the
 * consumer timeout threatens. Before 4.3, that counts as a delivery, so it happens only once: from
 * then on the pass does not read ahead. Neither does it behind a message that has a delivery count,
 * because the next ones may be at the limit of a policy that it cannot see.
 *
 * <p>Starting and cancelling a consumer takes three round trips. So for full batches, the consumer
 * has a prefetch of two batches, and continues as long as the reader wants a further message for
 * each one that it acknowledges. The next batch then arrives while the present one is published.
 *
 * <p>A quorum queue writes each {@code basic.get} to its log, which a batch avoids. Its message
 * never precedes others in a batch, because a lost channel would requeue it last.
 */
final class QueuePass {
  private final AmqpConnection connection;
  private final String queue;
  private final String reader;
  private final boolean countsDeliveries;
  private final BooleanSupplier allowsReadingAhead;
  private final OtherReaders others;
  private final UncountedRequeues uncounted = new UncountedRequeues();
  private final Deque<GetResponse> ahead = new ArrayDeque<>();
  private final List<Long> toRequeue = new ArrayList<>();
  private Channel channel;
  private int prefetch; // of the channel
  private long acknowledged; // on the channel
  private long highestAcknowledged; // the delivery tag
  private @Nullable Deliveries deliveries; // null if all that it has received was fetched
  private long wantedInAll; // how many more messages may be polled, as far as that is known
  private boolean hasRequeued;
  private boolean lastWasCounted;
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
      BooleanSupplier allowsReadingAhead,
      OtherReaders others)
      throws IOException {
    this.connection = connection;
    this.queue = queue;
    this.reader = reader;
    this.countsDeliveries = countsDeliveries;
    this.allowsReadingAhead = allowsReadingAhead;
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

  boolean mayReadAhead() {
    return !hasRequeued
        && toRequeue.isEmpty()
        && !lastWasCounted
        && allowsReadingAhead.getAsBoolean();
  }

  /** Returns whether the next fetch requeues messages, so that all others must be settled first. */
  boolean mustRequeue() {
    return !toRequeue.isEmpty();
  }

  boolean hasFetchedMessages() {
    return !ahead.isEmpty() || deliveries != null;
  }

  boolean hasEnded() {
    return remaining == 0;
  }

  /** Counts messages that the reader has published to the end of the queue. */
  void movedToEnd(int count) {
    moved += count;
  }

  /**
   * Receives up to this many messages. For several, the reader must first settle all others.
   *
   * @param inAll how many may be requested, including these and those of later fetches
   */
  void fetch(int wanted, long inAll) throws IOException {
    if (!toRequeue.isEmpty()) {
      requeue();
    }
    wantedInAll = inAll;
    if (deliveries == null) {
      request(wanted);
      fetches++;
    }
    Deliveries from = deliveries;
    fetchedNanos = System.nanoTime();
    if (from != null) {
      ahead.addAll(from.take(wanted));
      fetchedNanos = from.arrivedNanos();
      if (from.hasEmptiedQueue()) {
        remaining = Math.min(remaining, ahead.size() + from.left());
      }
      if (!from.hasMore()) {
        toRequeue.addAll(giveUpDeliveries());
      }
    }
  }

  private void request(int wanted) throws IOException {
    long available = wanted > 1 ? leftOf(channel.messageCount(queue)) : 0;
    int count = (int) Math.min(2L * wanted, Math.min(wantedInAll, available));
    // The broker also counts 0 if a quorum queue answers slowly, so only basic.get finds the end.
    if (count > 1) {
      setPrefetch(count);
      deliveries = Deliveries.start(channel, queue, count);
      remaining = available;
    } else {
      fetchOne();
    }
  }

  /** Ends the consumer, if there is one, and returns the tags of what was not fetched from it. */
  private List<Long> giveUpDeliveries() throws IOException {
    Deliveries last = deliveries;
    deliveries = null;
    return last == null ? List.of() : last.giveUp();
  }

  private void setPrefetch(int count) throws IOException {
    if (count != prefetch) {
      channel.basicQos(count);
      prefetch = count;
    }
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
        wantedInAll--;
        others.received();
        lastWasCounted = countsDeliveries && letter.hasDeliveryCount();
        hasPriorities |= letter.hasRaisedPriority();
        return letter;
      }
      if (isQuorumFrom43()) {
        uncounted.add(fetches, letter.tag());
      }
      // Without priorities, a moved message marks the end. Otherwise, lower ones can follow it.
      if (!hasPriorities) {
        remaining = 0;
        ahead.clear();
      }
    }
    return null;
  }

  /** Cancels the consumer, if there is one. What it has received can still be fetched. */
  void stopReadingAhead() throws IOException {
    if (deliveries != null) {
      deliveries.cancel();
    }
  }

  void acknowledge(Collection<Long> tags) throws IOException {
    if (tags.isEmpty()) {
      return;
    }
    Deliveries from = deliveries;
    if (from != null) {
      long unrequested = Math.min(remaining, wantedInAll) - ahead.size() - from.left();
      if (tags.size() > unrequested || !mayReadAhead() || !from.expectMore(tags.size())) {
        from.cancel();
      }
    }
    sendAcks(tags);
    channel.txCommit();
  }

  /**
   * Tags begin at 1, so if the highest one of all calls equals their number, no earlier message
   * stays. A later call can have lower tags, because a batch is replayed before its rest is moved.
   */
  private void sendAcks(Collection<Long> tags) throws IOException {
    long last = Collections.max(tags);
    acknowledged += tags.size();
    highestAcknowledged = Math.max(highestAcknowledged, last);
    if (highestAcknowledged == acknowledged) {
      channel.basicAck(last, true);
      return;
    }
    for (long tag : tags) {
      channel.basicAck(tag, false);
    }
  }

  private void requeue() throws IOException {
    hasRequeued = true;
    toRequeue.addAll(giveUpDeliveries());
    if (isQuorumFrom43()) {
      releaseUncounted();
    } else if (countsDeliveries) {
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
    long expected = channel.messageCount(queue) + toRequeue.size();
    release();
    channel = openChannel();
    prefetch = 0;
    acknowledged = 0;
    highestAcknowledged = 0;
    long deadline = System.nanoTime() + DeadLetterReader.TIMEOUT.toNanos();
    while (channel.messageCount(queue) < expected && deadline - System.nanoTime() > 0) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
  }

  /** Requeues the messages that were not acknowledged, and waits for the broker. */
  void close() throws IOException, TimeoutException {
    toRequeue.addAll(giveUpDeliveries());
    releaseUncounted();
    channel.close();
  }

  private void releaseUncounted() throws IOException {
    if (isQuorumFrom43()) {
      ahead.forEach(each -> uncounted.add(fetches, each.getEnvelope().getDeliveryTag()));
      toRequeue.forEach(tag -> uncounted.add(fetches, tag));
      uncounted.requeue(channel, queue);
    }
  }

  /** Like {@link #close}, but ignores failures. */
  void release() {
    AmqpConnection.abort(channel);
  }
}
