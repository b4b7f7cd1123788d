package io.floatvalve.internal.health;

import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The state and the counters of a consumer, read in one hold of its lock. Metrics, stall detection
 * and health all use this record.
 *
 * @param nanos the {@link System#nanoTime} of the reading
 * @param generation a number that identifies the channel in this process, but not the AMQP channel
 *     number; 0 if there is no channel
 * @param prefetch the current prefetch: how many messages may wait in this process for a free
 *     handler
 * @param unusedPrefetch how many more messages the broker may send now
 * @param waiting how many messages wait for a handler in this process: in the client library or in
 *     the engine
 * @param bufferedBytes the payload bytes of the waiting messages that the engine has not polled yet
 * @param waitingInEngine how many of the waiting messages the engine has already polled from the
 *     client library
 * @param inHandlers how many messages are in handlers. For a pull consumer, how many messages that
 *     {@code poll} has returned are unacknowledged
 * @param handlerLimit how many calls of the handler may run at once now
 * @param inFailureHandling how many failed messages wait to be retried or dead-lettered
 * @param unsettledBytes the payload bytes of all messages that were polled and are unacknowledged
 * @param oldestUnsettled the age of the oldest unacknowledged message
 * @param polled how many messages were polled from the client library
 * @param redelivered how many of the polled messages may have been delivered before
 * @param acknowledged how many messages were acknowledged
 * @param retried how many failed messages were published again for a retry
 * @param retriedLocally how many retries used the original message, without publishing a copy
 * @param rejected how many messages were dead-lettered or discarded
 * @param discarded how many of the rejected messages were discarded
 * @param requeued how many messages were requeued
 * @param channelLost how many messages were unacknowledged when their channel was lost. The broker
 *     redelivers them
 * @param copiesFailed how many attempts to publish a retry or a dead letter have failed
 * @param partlyAcked how many Pulsar batches are only partly acknowledged; -1 if unknown
 * @param broken how many messages the client library could not read, on all channels
 * @param reopened how often a lost channel was replaced
 * @param lastLoss why the last channel was lost; empty if none was lost
 * @param refusal the kind of error at the last attempt to open a channel, or null
 * @param delayed how many of the messages in failure handling wait here for their next attempt
 * @param heldRetries how many retries the adapter holds, which the engine has not polled yet
 * @param settled how many of the polled messages have an outcome
 * @param repeated how many messages were redelivered, except those that this consumer has requeued
 * @param busyNanos the total running time of all handlers
 * @param refusesPolls whether {@code poll} has recently returned null because too many messages
 *     were unacknowledged
 */
public record ConsumerStatus(
    long nanos,
    State state,
    long generation,
    int prefetch,
    int unusedPrefetch,
    int waiting,
    long bufferedBytes,
    int waitingInEngine,
    int inHandlers,
    int handlerLimit,
    int inFailureHandling,
    long unsettledBytes,
    Duration oldestUnsettled,
    long polled,
    long redelivered,
    long acknowledged,
    long retried,
    long retriedLocally,
    long rejected,
    long discarded,
    long requeued,
    long channelLost,
    long copiesFailed,
    int partlyAcked,
    long broken,
    long reopened,
    String lastLoss,
    BrokerException.@Nullable Kind refusal,
    int delayed,
    int heldRetries,
    long settled,
    long repeated,
    long busyNanos,
    boolean refusesPolls) {

  /** Returns how often another attempt was scheduled for a failed message. */
  public long allRetries() {
    return retried + retriedLocally;
  }

  /** Returns how many messages wait in this process for their next attempt, or behind one. */
  public int waitingRetries() {
    return delayed + heldRetries;
  }

  /** Returns how many messages wait for a handler or for their next attempt. */
  int allWaiting() {
    return waiting + delayed;
  }

  /**
   * Returns how many polled messages wait for their retry, or for an earlier one with their key.
   */
  int allWaitingInEngine() {
    return waitingInEngine + delayed;
  }

  /** Returns how many failed messages are being published as a retry or dead letter. */
  int copying() {
    return inFailureHandling - delayed;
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
