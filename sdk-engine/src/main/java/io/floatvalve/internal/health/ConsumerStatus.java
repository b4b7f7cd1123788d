package io.floatvalve.internal.health;

import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The state and the counters of a consumer at one moment. They are read in one hold of the engine's
 * lock, so they agree with each other. Metrics, stall detection and health all use this record.
 *
 * @param nanos the {@link System#nanoTime} of the reading
 */
public record ConsumerStatus(
    long nanos,
    State state,
    Channel channel,
    Buffer buffer,
    Unsettled unsettled,
    Handlers handlers,
    Failures failures,
    Totals totals,
    Outcomes outcomes) {

  /**
   * The channel, and its earlier losses.
   *
   * @param generation a number that identifies the channel in this process, but not the AMQP
   *     channel number; 0 if there is no channel
   * @param reopened how often a lost channel was replaced
   * @param lastLoss why the last channel was lost; empty if none was lost
   * @param openError the kind of error with which the broker rejected the last attempt to open a
   *     channel, or null
   * @param roundTrip the measured round trip to the broker; zero if unknown
   */
  public record Channel(
      long generation,
      long reopened,
      String lastLoss,
      BrokerException.@Nullable Kind openError,
      Duration roundTrip) {}

  /**
   * What the adapter reports about the messages that the engine has not polled yet.
   *
   * @param prefetch how many messages may wait in memory for a free handler
   * @param unusedPrefetch how many more messages the broker may send now
   * @param bytes the bytes of the buffered messages
   * @param retries how many retries the adapter holds
   * @param partlyAcked how many Pulsar batches are only partly acknowledged; -1 if unknown
   */
  public record Buffer(int prefetch, int unusedPrefetch, long bytes, int retries, int partlyAcked) {
    public static final Buffer NONE = new Buffer(0, 0, 0, 0, -1);
  }

  /**
   * The messages that are not acknowledged yet.
   *
   * @param waiting how many messages wait for a handler, in the adapter's buffer or in the engine
   * @param waitingInEngine how many of them the engine has already polled
   * @param collected how many further messages wait only for their batch to fill
   * @param early how many further messages wait for the end of their {@code deliverAfter}
   * @param bytes the bytes of all messages that were polled and are unacknowledged
   * @param oldest the age of the oldest of those, except the early ones
   */
  public record Unsettled(
      int waiting, int waitingInEngine, int collected, int early, long bytes, Duration oldest) {}

  /**
   * The work of the handlers.
   *
   * @param messages how many unacknowledged messages are in handlers. For a pull consumer, how many
   *     messages that {@code poll} has returned are unacknowledged
   * @param calls how many calls are running, also if their messages are settled. For a pull
   *     consumer, the same as {@code messages}
   * @param limit how many calls of the handler may run at once now
   * @param busyNanos the total running time of all handlers
   * @param pollLimited whether {@code poll} has recently returned null because too many messages
   *     were unacknowledged
   */
  public record Handlers(int messages, int calls, int limit, long busyNanos, boolean pollLimited) {}

  /**
   * The handling of failed messages.
   *
   * @param pending how many messages wait to be retried or dead-lettered, or for the confirms of a
   *     reply or of their handler's publishes
   * @param delayed how many of them wait in memory for their next attempt
   * @param localRetries how many retries so far used the original message, without republishing it
   * @param notRepublished how many attempts to publish a retry or a dead letter have failed
   */
  public record Failures(int pending, int delayed, long localRetries, long notRepublished) {}

  /**
   * How many messages the consumer has seen since its start.
   *
   * @param polled messages that were polled from the adapter
   * @param settled polled messages that have an outcome
   * @param redelivered polled messages that may have been delivered before
   * @param repeated redelivered messages, except those that this consumer has requeued, or has
   *     taken over as a single active consumer
   * @param unreadable messages that the client library could not read
   */
  public record Totals(
      long polled, long settled, long redelivered, long repeated, long unreadable) {}

  /**
   * How many messages have ended in each way since the start.
   *
   * @param retried failed messages that were republished for a retry
   * @param lost messages that were unacknowledged when their channel was lost. The broker
   *     redelivers them
   */
  public record Outcomes(
      long acknowledged,
      long retried,
      long deadLettered,
      long discarded,
      long requeued,
      long lost) {}

  public int inHandlers() {
    return handlers.messages;
  }

  public long polled() {
    return totals.polled;
  }

  public long settled() {
    return totals.settled;
  }

  /** Returns how many messages were dead-lettered or discarded. */
  public long rejected() {
    return outcomes.deadLettered + outcomes.discarded;
  }

  /** Returns how often another attempt was scheduled for a failed message. */
  public long allRetries() {
    return outcomes.retried + failures.localRetries;
  }

  /** Returns how many messages wait in memory for their next attempt, or behind such a message. */
  public int waitingRetries() {
    return failures.delayed + buffer.retries;
  }

  /** Returns how many messages wait for a handler or for their next attempt. */
  public int allWaiting() {
    return unsettled.waiting + failures.delayed;
  }

  /**
   * Returns how many polled messages wait for their retry, or for an earlier one with their key.
   */
  public int allWaitingInEngine() {
    return unsettled.waitingInEngine + failures.delayed;
  }

  /** Returns how many failed messages are being published as a retry or dead letter. */
  public int republishing() {
    return failures.pending - failures.delayed;
  }

  public enum State {
    /** The consumer has no handler yet. */
    IDLE,
    /** The consumer receives messages. */
    RUNNING,
    /** The application has called {@code pause}, so no handlers are started. */
    PAUSED,
    /** There is no channel. The consumer tries to open one. */
    RECOVERING,
    /** The consumer receives no more messages, and waits for running handlers. */
    DRAINING,
    CLOSED
  }
}
