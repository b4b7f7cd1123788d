package io.floatvalve.internal.publish.send;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.publish.admit.DelayCause;
import io.floatvalve.internal.publish.admit.RateLimitWait;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.OutcomeDecider;
import io.floatvalve.internal.publish.confirm.OutcomeWaiters;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.SendQueue;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.rate.RateLimits;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Moves the messages of one publisher from its send queue to its channel. The work is done in runs
 * of up to 256 messages or about 1 MiB, so that the publishers of a connection take turns on the
 * {@code SenderThread}. If the client library never waits for the network, the thread that calls
 * {@code publish} executes the run itself when none is in progress. Each publisher has at most one
 * run at a time, so its messages are sent in order.
 *
 * <p>A run takes messages for as long as the confirm window has space. One that is invalid, or can
 * no longer be confirmed within its timeout, gets the outcome {@code NotSent}. One for an
 * unavailable partition waits or is rejected while the {@code PartitionOutage} is full. The rate
 * limits are checked last, because that uses up a part of them, and cannot be undone. The run then
 * writes the messages. If that fails, those that were not written yet return to the queue, and the
 * channel is replaced.
 */
public final class SendLoop {
  private static final Logger LOG = LoggerFactory.getLogger(SendLoop.class);
  private static final int MAX_RUN_MESSAGES = 256;
  private static final int MAX_RUN_BYTES = 1 << 20;
  private static final int MAX_BATCH = 32;

  private final PublisherContext context;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final SendQueue queue;
  private final RateLimits limits;
  private final RateLimitWait rateLimitWait;
  private final DelayCause delayCause;
  private final SendQueueAdmission admission;
  private final OutcomeWaiters waits;
  private final OutcomeDecider decider;
  private final PublisherRecovery recovery;

  // guarded by the publisher's lock
  private boolean running;
  private boolean waitsForPartition; // the first message waits for an unavailable partition
  private long waitsBeforeRun; // to see whether a thread began to wait during this run

  // used only by the thread that is sending
  private @Nullable PublisherChannel channel;
  private final @Nullable PendingPublish[] batch = new @Nullable PendingPublish[MAX_BATCH];
  // Read under the lock, because a faulty confirm can make a future drop its message too early.
  private final @Nullable Message[] messages = new @Nullable Message[MAX_BATCH];
  private int batchSize;
  private long firstSequence; // the sequence number of batch[0]
  private int runMessages;
  private int runBytes;
  private boolean flushForWaiter; // a thread waits for the outcome of a message of this run

  public SendLoop(
      PublisherContext context,
      RateLimits limits,
      RateLimitWait rateLimitWait,
      DelayCause delayCause,
      SendQueueAdmission admission,
      OutcomeWaiters waits,
      OutcomeDecider decider,
      PublisherRecovery recovery) {
    this.context = context;
    this.lock = context.lock();
    this.channels = context.channels();
    this.queue = context.queue();
    this.limits = limits;
    this.rateLimitWait = rateLimitWait;
    this.delayCause = delayCause;
    this.admission = admission;
    this.waits = waits;
    this.decider = decider;
    this.recovery = recovery;
  }

  /**
   * Returns true if a message can be sent and no thread is sending. Then the caller must call
   * {@link #run}.
   */
  public boolean tryStart() {
    assert lock.isHeld();
    if (running || !canSend(channels.current(), queue.first())) {
      return false;
    }
    running = true;
    waitsBeforeRun = waits.begunCount();
    channel = null;
    runMessages = 0;
    runBytes = 0;
    flushForWaiter = false;
    return true;
  }

  /**
   * Like {@link #tryStart}, but returns true only if the calling thread may send the messages
   * itself. Also fills the first batch.
   */
  public boolean tryStartOnCaller() {
    assert lock.isHeld();
    PublisherChannel current = channels.current();
    if (current == null || !current.link().sendsImmediately() || !tryStart()) {
      return false;
    }
    fillBatch();
    return true;
  }

  /**
   * Like {@link #tryStartOnCaller}, for a client library that can wait for the network. The run has
   * only this message. It saves a thread switch for a caller that publishes one at a time. The
   * caller must call {@code SenderThread.endTurn} afterwards, whatever the result.
   */
  public boolean tryStartAlone(PendingPublish only) {
    assert lock.isHeld();
    PublisherChannel current = channels.current();
    if (!only.callerWaits()
        || Thread.currentThread().isInterrupted() // that closes some kinds of sockets
        || current == null
        || queue.size() + current.inFlight().size() > 1
        || !context.threads().sender().tryTakeTurn()
        || !current.link().canSendWithoutWaiting(only.message())
        || !tryStart()) {
      return false;
    }
    fillBatch();
    runMessages = MAX_RUN_MESSAGES;
    return true;
  }

  private boolean canSend(@Nullable PublisherChannel current, @Nullable PendingPublish next) {
    return next != null
        && current != null
        && !rateLimitWait.isWaiting()
        && !waitsForPartition
        && lock.state().sends()
        && current.hasSpace(next)
        && (!next.sharesPayload() || context.memory().mayCopy(current.inFlight().bytes()));
  }

  /**
   * Moves the next messages from the send queue to {@code batch}. From then on, they count as sent:
   * if the channel is lost, their outcome is unknown. So the batch has only one message if sending
   * may wait for the network.
   */
  private void fillBatch() {
    assert lock.isHeld();
    batchSize = 0;
    PublisherChannel current = channels.current();
    if (current == null || (channel != null && current != channel)) {
      return; // the new channel needs a new run
    }
    channel = current;
    int max = current.link().sendsImmediately() && !current.outage().isActive() ? MAX_BATCH : 1;
    if (queue.first() == null) {
      return;
    }
    long now = System.nanoTime();
    while (batchSize < max && runMessages < MAX_RUN_MESSAGES && runBytes < MAX_RUN_BYTES) {
      PendingPublish next = nextToSend(current, now);
      if (next == null) {
        return;
      }
      dequeue();
      long sequence = current.add(next, now);
      if (batchSize == 0) {
        firstSequence = sequence;
      }
      context.latency().recordQueueTime(now - next.queuedNanos());
      runMessages++;
      runBytes += next.bytes();
      context.throttling().countMessage(now, next.payloadBytes());
      flushForWaiter |= next.awaited();
      messages[batchSize] = next.message();
      batch[batchSize++] = next;
    }
  }

  /** Returns the next message that can be sent now, or null. Rejects invalid messages. */
  private @Nullable PendingPublish nextToSend(PublisherChannel current, long now) {
    while (true) {
      PendingPublish next = queue.first();
      if (!canSend(current, next)) {
        return null;
      }
      Objects.requireNonNull(next);
      String refusal = refusal(current, next.message());
      if (refusal != null) {
        dequeue();
        decider.attemptEnded(
            next, new NotSent(next.message(), Reason.INVALID, refusal), System.nanoTime());
      } else if (decider.isResendOutdated(next)) {
        rejectAsOutdated(next);
      } else if (current.outage().isFull() && mayBeUnavailable(current, next)) {
        // A short outage, such as the move of a partition, must not fail messages.
        if (next.partition() == PendingPublish.NO_PARTITION
            || !current.outage().isLong(System.nanoTime())) {
          waitsForPartition = true;
          return null;
        }
        reject(next, Reason.QUEUE_FULL, "too many messages wait; " + current.outage().describe());
      } else if (isTooLate(current, next, now)) {
        reject(next, Reason.TIMEOUT, delayCause.describeLateness());
      } else if (limits.isEmpty()) {
        return next;
      } else if (limits.needsLongerThan(
          next.nanosLeft(System.nanoTime()), next, next.payloadBytes())) {
        rejectAsRateLimited(next);
      } else {
        return rateLimitWait.tryAdmit(current, next) ? next : null;
      }
    }
  }

  /**
   * Returns whether the confirm would arrive after the timeout. Sending such a message would only
   * use up the broker's quota, and its outcome would be {@code Unknown}.
   */
  private boolean isTooLate(PublisherChannel current, PendingPublish next, long now) {
    return !next.timeoutRestarts()
        && next.deadlineNanos() - now < current.window().backlog().nanosToConfirm()
        && !rateLimitWait.beganRecently(now);
  }

  /** Needs no channel, so that a handler does not wait for a reconnect. Called by the timer. */
  public void rejectOutdatedResends() {
    assert lock.isHeld();
    for (var next = queue.first();
        next != null && decider.isResendOutdated(next);
        next = queue.first()) {
      rejectAsOutdated(next);
    }
  }

  private void rejectAsOutdated(PendingPublish first) {
    reject(first, Reason.CONNECTION_LOST, "the handler has lost its connection too");
  }

  private void rejectAsRateLimited(PendingPublish first) {
    String detail =
        "a rate limit would delay the message beyond its timeout of "
            + TimeText.of(context.settings().timeout());
    reject(first, Reason.RATE_LIMITED, detail);
  }

  private void reject(PendingPublish first, Reason reason, String detail) {
    dequeue();
    decider.setOutcome(first, new NotSent(first.message(), reason, detail), System.nanoTime());
  }

  /** Removes the first message from the send queue, because it will now be sent or rejected. */
  private void dequeue() {
    PendingPublish unused = queue.remove();
    admission.wakeIfHalfEmpty();
  }

  private static boolean mayBeUnavailable(PublisherChannel current, PendingPublish next) {
    if (next.partition() == PendingPublish.NO_PARTITION) {
      next.setPartition(current.link().partition(next.message()));
    }
    return next.partition() == PendingPublish.NO_PARTITION
        || current.link().isUnavailable(next.partition());
  }

  /** Lets the next run try a message that waits for its partition. Called by the timer. */
  public void checkPartitionAgain() {
    assert lock.isHeld();
    waitsForPartition = false;
  }

  private static @Nullable String refusal(PublisherChannel current, Message message) {
    try {
      return current.link().refusal(message);
    } catch (Throwable e) { // reject this message, and continue with the others
      return "the message cannot be checked: " + e;
    }
  }

  /**
   * Sends up to 256 messages, or about 1 MiB.
   *
   * @param batchFilled whether the start of the run has already filled the first batch
   */
  public void run(boolean batchFilled) {
    assert !lock.isHeld();
    try {
      sendBatches(batchFilled);
    } catch (Throwable e) { // a bug; the sender thread must continue for other publishers
      LOG.error("{}: sending failed", context.name(), e);
      PublisherChannel failed;
      lock.lock();
      try {
        failed = channels.current();
        endRun();
      } finally {
        lock.unlock();
      }
      if (failed != null) {
        recovery.replace(failed, Reason.CONNECTION_LOST, "sending failed: " + e);
      }
    }
  }

  private void sendBatches(boolean batchFilled) {
    if (!batchFilled) {
      lock.lock();
      try {
        fillBatch();
      } finally {
        lock.unlock();
      }
    }
    PublisherChannel current = channel;
    boolean atOnce = current != null && current.link().sendsImmediately();
    boolean ended = false;
    while (current != null && batchSize > 0 && !ended) {
      if (!sendBatch(current)) {
        current = null;
        break;
      }
      lock.lock();
      try {
        fillBatch();
        if (batchSize == 0 && atOnce) { // nothing to flush, so end the run without locking again
          ended = true;
          endRun();
        }
      } finally {
        lock.unlock();
      }
    }
    if (!ended) {
      if (current != null && runMessages > 0 && !atOnce) {
        flushChannel(current);
      }
      lock.lock();
      try {
        endRun();
      } finally {
        lock.unlock();
      }
    }
  }

  private void flushChannel(PublisherChannel current) {
    assert !lock.isHeld();
    try {
      current.link().flush();
    } catch (Exception e) {
      writeFailed(current, e);
    }
  }

  /**
   * Ends the run, so that another thread can begin one. If a thread waits for an outcome, the
   * client library must not keep the messages of this run in its buffer.
   */
  private void endRun() {
    assert lock.isHeld();
    PublisherChannel current = channel;
    if (current != null && (flushForWaiter || waits.begunCount() != waitsBeforeRun)) {
      waits.flushAfterUnlock(current);
    }
    running = false;
  }

  /** Passes the messages of the batch to the client library. Returns false if that failed. */
  private boolean sendBatch(PublisherChannel current) {
    assert !lock.isHeld();
    int i = 0;
    try {
      while (i < batchSize) {
        PendingPublish next = Objects.requireNonNull(batch[i]);
        Message message = Objects.requireNonNull(messages[i]);
        batch[i] = null;
        messages[i] = null;
        Duration delay = message.deliverAfter();
        if (delay != null) {
          Message rest = withRemainingDelay(message, next.sentNanos() - next.calledNanos());
          long dueMillis = next.calledMillis() + TimeUnit.MILLISECONDS.convert(delay);
          current.link().sendDelayed(next.partition(), firstSequence + i, rest, dueMillis);
        } else if (next.partition() == PendingPublish.NO_PARTITION) {
          current.link().send(firstSequence + i, message);
        } else {
          current.link().sendTo(next.partition(), firstSequence + i, message);
        }
        i++;
      }
      return true;
    } catch (Exception e) {
      requeueUnsent(current, i + 1);
      writeFailed(current, e);
      return false;
    }
  }

  /** Reduces the delivery delay of a message by the time that it has waited in the send queue. */
  static Message withRemainingDelay(Message message, long waitedNanos) {
    Duration delay = Objects.requireNonNull(message.deliverAfter());
    Duration waited = Duration.ofMillis(TimeUnit.NANOSECONDS.toMillis(waitedNanos));
    if (delay.compareTo(waited) <= 0) {
      return message.toBuilder().deliverAfter(null).build();
    }
    return waited.isZero()
        ? message
        : message.toBuilder().deliverAfter(delay.minus(waited)).build();
  }

  /**
   * Puts unsent messages back into the send queue, beginning at index {@code from} of the batch.
   */
  private void requeueUnsent(PublisherChannel current, int from) {
    lock.lock();
    try {
      for (int i = batchSize - 1; i >= from; i--) {
        PendingPublish unsent = Objects.requireNonNull(batch[i]);
        batch[i] = null;
        messages[i] = null;
        if (channels.current() == current && current.removeUnsent(firstSequence + i, unsent)) {
          queue.putBack(unsent);
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /**
   * After a failed write, waits until the client library's reader thread reports the loss of the
   * channel, and then replaces the channel. The reader thread knows the cause, and may still have
   * to read confirms.
   */
  private void writeFailed(PublisherChannel current, Exception e) {
    recovery.awaitLossReport(current);
    recovery.replace(current, Reason.CONNECTION_LOST, "write failed: " + e);
  }
}
