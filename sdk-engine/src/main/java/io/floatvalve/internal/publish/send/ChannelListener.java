package io.floatvalve.internal.publish.send;

import io.floatvalve.internal.publish.confirm.ConfirmTracker;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.spi.PublishLink;
import org.jspecify.annotations.Nullable;

/**
 * Receives what the adapter reports about one channel. What concerns messages goes to the {@link
 * ConfirmTracker}, under the lock, and what concerns the connection goes to the {@link
 * ChannelMonitor}. Confirms, nacks and returns that arrive after the channel was replaced are only
 * counted, so they cannot be applied to the wrong message.
 */
public final class ChannelListener implements PublishLink.Listener {
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final PublisherChannel channel;
  private final ConfirmTracker tracker;
  private final ChannelMonitor monitor;

  public ChannelListener(
      PublisherContext context,
      PublisherChannel channel,
      ConfirmTracker tracker,
      ChannelMonitor monitor) {
    this.lock = context.lock();
    this.channels = context.channels();
    this.channel = channel;
    this.tracker = tracker;
    this.monitor = monitor;
  }

  @Override
  public void confirmed(long sequence, boolean upTo, @Nullable Object receipt) {
    confirmedOrNacked(sequence, upTo, receipt, null);
  }

  @Override
  public void nacked(long sequence, boolean upTo, @Nullable String reason) {
    confirmedOrNacked(sequence, upTo, null, reason == null ? "the broker gave no reason" : reason);
  }

  private void confirmedOrNacked(
      long sequence, boolean upTo, @Nullable Object receipt, @Nullable String nack) {
    long now = System.nanoTime();
    lock.lock();
    try {
      if (isCurrent()) {
        monitor.brokerAnswered(channel, nack == null, now);
        tracker.confirmedOrNacked(sequence, upTo, receipt, nack, now);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void confirmed(long[] sequences, Object[] receipts, int count) {
    long now = System.nanoTime();
    lock.lock();
    try {
      if (isCurrent()) {
        monitor.brokerAnswered(channel, true, now);
        tracker.confirmed(sequences, receipts, count, now);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void returned(
      long sequence, int replyCode, String replyText, String exchange, String routingKey) {
    String where =
        exchange.isEmpty()
            ? "no queue '" + routingKey + "'"
            : "no queue for routing key '" + routingKey + "' at exchange '" + exchange + "'";
    runIfCurrent(() -> tracker.returned(sequence, replyCode + " " + replyText + ": " + where));
  }

  @Override
  public void notSent(long sequence, PublishLink.Unsent why, String detail) {
    runIfCurrent(() -> tracker.notSent(sequence, why, detail));
  }

  @Override
  public void outcomeUnknown(long sequence, String detail) {
    runIfCurrent(() -> tracker.outcomeUnknown(sequence, detail));
  }

  /** Not for confirms, because a lambda allocates. */
  private void runIfCurrent(Runnable action) {
    lock.lock();
    try {
      if (isCurrent()) {
        action.run();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Returns whether the publisher still uses this channel. If not, what arrives is ignored. */
  private boolean isCurrent() {
    return channels.current() == channel;
  }

  @Override
  public void disconnected(String detail) {
    monitor.disconnected(channel, detail);
  }

  @Override
  public void reconnected() {
    monitor.reconnected(channel);
  }

  @Override
  public void blocked(String reason) {
    monitor.blocked(channel, reason);
  }

  @Override
  public void unblocked() {
    monitor.unblocked(channel);
  }

  @Override
  public void partitionsUnavailable(String names) {
    monitor.partitionsUnavailable(channel, names);
  }

  @Override
  public void buffered(long sequence) {
    monitor.buffered(channel, sequence);
  }

  @Override
  public void partitionOutageEnded() {
    monitor.partitionOutageEnded(channel);
  }

  @Override
  public void lost(boolean connection, String detail) {
    monitor.lost(channel, connection, detail);
  }

  @Override
  public void fenced(String detail) {
    monitor.fenced(channel, detail);
  }
}
