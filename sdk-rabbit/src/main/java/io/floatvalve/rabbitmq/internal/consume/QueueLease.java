package io.floatvalve.rabbitmq.internal.consume;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ChannelContinuationTimeoutException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionGroup;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.topology.QueueProbe;
import io.floatvalve.rabbitmq.internal.topology.TimedRequests;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a dead-letter queue from expiring while its consumer runs. A policy with {@code expires}
 * deletes a queue that is not used, with all its messages, and the broker does not count publishing
 * as a use.
 *
 * <p>So this class regularly sends a command that does count. For a classic queue, that is a
 * passive declaration at the start and every 3 seconds. A quorum queue needs {@link QuorumRenewal}.
 * If the queue does not respond, or its node is down, {@link #unavailability} returns the reason
 * for a health finding.
 */
final class QueueLease implements ConnectionTimer.Task {
  private static final Logger LOG = LoggerFactory.getLogger(QueueLease.class);
  private static final long INTERVAL_NANOS = 3_000_000_000L;

  /** The broker logs each failure, such as that for a deleted queue. */
  private static final long AFTER_FAILURE_NANOS = 30_000_000_000L;

  /** Renewals begin at multiples of this time, so that the timer wakes once for many. */
  private static final long STEP_NANOS = 500_000_000L;

  /** Commands that the broker counts as a use of the queue. */
  interface Renewal {
    /** The result completes when the broker has answered. */
    CompletableFuture<?> start(Channel channel) throws IOException;

    /** Returns whether {@link #start} waits for the broker, and so needs a thread. */
    default boolean waits() {
      return false;
    }

    /** Returns the time between two calls of {@link #isDue}; half a second or more. */
    default long intervalNanos() {
      return INTERVAL_NANOS;
    }

    /** Does not wait. */
    default boolean isDue() {
      return true;
    }
  }

  private final ConnectionGroup connections;
  private final Renewal renewal;
  private final String queue;
  private final ConnectionTimer timer;
  private volatile long nextNanos = ConnectionTimer.NEVER;
  private volatile long renewingSince = ConnectionTimer.NEVER;
  private volatile @Nullable String unavailability;
  private volatile boolean closed;
  private volatile @Nullable Channel channel;

  /** The lease ends with {@code timer}. Its channel can be on any connection of the group. */
  QueueLease(ConnectionGroup connections, ConnectionTimer timer, String queue, Renewal renewal) {
    this.renewal = renewal;
    this.connections = connections;
    this.queue = queue;
    this.timer = timer;
    timer.add(this);
    renewIn(0); // the queue was declared with nowait, which does not count as a use
  }

  static QueueLease ofClassicQueue(
      ConnectionGroup connections, ConnectionTimer timer, String queue) {
    AMQP.Queue.Declare question = new AMQP.Queue.Declare.Builder().queue(queue).passive().build();
    return new QueueLease(
        connections, timer, queue, channel -> channel.asyncCompletableRpc(question));
  }

  @Override
  public long nextRunNanos() {
    return nextNanos;
  }

  @Override
  public void run(WriteBuffer out) {
    if (!renewal.isDue()) {
      renewIn(renewal.intervalNanos());
      return;
    }
    nextNanos = ConnectionTimer.NEVER;
    Channel last = channel;
    Channel open = last != null && last.isOpen() ? last : null;
    if (open == null || renewal.waits()) {
      Threads.run("floatvalve-rabbit-lease", () -> renew(open));
    } else {
      renew(open);
    }
  }

  /** Waits for a new channel if {@code open} is null. */
  private void renew(@Nullable Channel open) {
    try {
      Channel current =
          open == null ? connections.openChannel(TimedRequests.TIMEOUT).channel() : open;
      if (open == null) {
        channel = current;
      }
      renewingSince = timer.now();
      var unused = renewal.start(current).whenComplete((answer, failure) -> ended(failure));
    } catch (IOException | RuntimeException e) {
      ended(e);
    }
    if (closed) {
      close();
    }
  }

  /** May run on the connection's reader thread, so it must not wait. */
  private void ended(@Nullable Throwable failure) {
    renewingSince = ConnectionTimer.NEVER;
    if (failure == null) {
      unavailability = null;
      renewIn(renewal.intervalNanos());
      return;
    }
    LOG.debug("renewing {} failed", queue, failure);
    if (failure instanceof ChannelContinuationTimeoutException) {
      closeChannel();
      unavailability = QueueProbe.SILENCE;
    } else {
      unavailability =
          BrokerErrors.isQueueUnavailable(failure) ? BrokerErrors.detail(failure) : null;
    }
    renewIn(unavailability == null ? AFTER_FAILURE_NANOS : INTERVAL_NANOS);
  }

  /** Returns why the queue cannot be used although it exists, or null. */
  @Nullable String unavailability() {
    return timer.now() - QueueProbe.LIMIT.toNanos() > renewingSince
        ? QueueProbe.SILENCE
        : unavailability;
  }

  private void renewIn(long nanos) {
    nextNanos = (timer.now() + nanos) / STEP_NANOS * STEP_NANOS;
    timer.wakeAt(nextNanos);
  }

  void close() {
    closed = true;
    timer.remove(this);
    closeChannel();
  }

  private void closeChannel() {
    Channel last = channel;
    channel = null;
    if (last != null && last.isOpen()) {
      AmqpConnection.abortAfterPendingRequests(last);
    }
  }
}
