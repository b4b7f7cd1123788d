package io.floatvalve.rabbitmq.internal.consume;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.ChannelContinuationTimeoutException;
import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.BrokerErrors;
import io.floatvalve.rabbitmq.internal.connection.ConnectionTimer;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.connection.WriteBuffer;
import io.floatvalve.rabbitmq.internal.topology.QueueProbe;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a dead-letter queue from expiring while its consumer runs. The broker does not count a
 * published message as a use of the queue.
 */
final class QueueLease implements ConnectionTimer.Task {
  private static final Logger LOG = LoggerFactory.getLogger(QueueLease.class);
  private static final long INTERVAL_NANOS = 3_000_000_000L;

  /** The broker logs each failure, such as that for a deleted queue. */
  private static final long AFTER_FAILURE_NANOS = 30_000_000_000L;

  /** Commands that the broker counts as a use of the queue. */
  interface Renewal {
    void run(Channel channel) throws IOException;

    /** Returns the time between two calls of {@link #isDue}. */
    default long intervalNanos() {
      return INTERVAL_NANOS;
    }

    /** Does not wait. */
    default boolean isDue() {
      return true;
    }
  }

  private final AmqpConnection connection;
  private final Renewal renewal;
  private final String queue;
  private final ConnectionTimer timer;
  private volatile long nextNanos = ConnectionTimer.NEVER;
  private volatile long renewingSince = ConnectionTimer.NEVER;
  private volatile @Nullable String unavailability;
  private volatile boolean closed;
  private volatile @Nullable Channel channel;

  QueueLease(AmqpConnection connection, String queue, Renewal renewal) throws IOException {
    this.renewal = renewal;
    this.connection = connection;
    this.queue = queue;
    this.timer = connection.timer();
    timer.add(this);
    renewIn(renewal.intervalNanos());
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
    Threads.start("floatvalve-rabbit-lease", this::renew);
  }

  private void renew() {
    try {
      Channel current = channel;
      if (current == null || !current.isOpen()) {
        current = connection.newChannel();
        channel = current;
      }
      renewingSince = timer.now();
      renewal.run(current);
      unavailability = null;
      renewIn(renewal.intervalNanos());
    } catch (IOException | RuntimeException e) {
      LOG.debug("renewing {} failed", queue, e);
      boolean silent = e instanceof ChannelContinuationTimeoutException;
      if (silent) {
        closeChannel();
        unavailability = QueueProbe.SILENCE;
      } else {
        unavailability = BrokerErrors.isQueueUnavailable(e) ? BrokerErrors.detail(e) : null;
      }
      renewIn(unavailability == null ? AFTER_FAILURE_NANOS : INTERVAL_NANOS);
    }
    renewingSince = ConnectionTimer.NEVER;
    if (closed) {
      close();
    }
  }

  /** Returns why the queue cannot be used although it exists, or null. */
  @Nullable String unavailability() {
    return timer.now() - QueueProbe.LIMIT.toNanos() > renewingSince
        ? QueueProbe.SILENCE
        : unavailability;
  }

  private void renewIn(long nanos) {
    nextNanos = timer.now() + nanos;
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
      AmqpConnection.abortWhenAnswered(last);
    }
  }
}
