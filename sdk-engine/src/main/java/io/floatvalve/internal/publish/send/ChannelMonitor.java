package io.floatvalve.internal.publish.send;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.state.PublisherState;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Handles trouble on the channel of a publisher. It changes the publisher's state when the
 * connection is blocked, unblocked, interrupted or back, moves the messages for unavailable
 * partitions to the {@code PartitionOutage}, and passes a lost channel to {@link
 * PublisherRecovery}.
 *
 * <p>A channel can also stay open and be of no use. Unless its producer is exclusive, it is
 * replaced in three cases:
 *
 * <ul>
 *   <li>The broker leaves a message unconfirmed for twice the publish timeout, and at least 10 s,
 *       although it does not block the connection.
 *   <li>The broker nacks everything for 5 s, although all partitions are available. Sending stops
 *       first, so that no message is unconfirmed when the channel is closed.
 *   <li>The client library resends an expired message on one connection after another.
 * </ul>
 */
public final class ChannelMonitor {
  private static final long MIN_SILENCE_NANOS = TimeUnit.SECONDS.toNanos(10);

  /**
   * The channel is replaced if the broker has nacked all its messages for this long. Reason: if the
   * length limit of a quorum queue is removed, RabbitMQ 3 continues to nack all messages on open
   * channels (rabbitmq-server issue 12206).
   */
  private static final long MAX_NACKING_NANOS = TimeUnit.SECONDS.toNanos(5);

  /** Why an open channel must be replaced, and the reason that its messages get. */
  public record Fault(PublisherChannel channel, Reason reason, String detail) {}

  private final PublisherContext context;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final FailFastRule failFast;
  private final PublisherRecovery recovery;

  public ChannelMonitor(
      PublisherContext context, FailFastRule failFast, PublisherRecovery recovery) {
    this.context = context;
    this.lock = context.lock();
    this.channels = context.channels();
    this.failFast = failFast;
    this.recovery = recovery;
  }

  /** Returns null if there is no open channel, or if it can be kept. Called by the timer. */
  public @Nullable Fault findFault(long now) {
    assert lock.isHeld();
    PublisherChannel channel = channels.current();
    if (channel == null) {
      return null;
    }
    if (isSilent(channel, now)) {
      return new Fault(channel, Reason.CHANNEL_CLOSED, "the broker does not answer");
    }
    if (channel.retired() && channel.inFlight().size() == 0) {
      return new Fault(channel, Reason.CHANNEL_CLOSED, "the broker nacks all messages");
    }
    if (resendsInVain(channel)) {
      return new Fault(
          channel, Reason.CONNECTION_LOST, "no connection gets the oldest message through");
    }
    return null;
  }

  /** Closes the channel, so the caller must have released the lock. */
  public void replaceChannel(Fault fault) {
    recovery.replace(fault.channel(), fault.reason(), fault.detail());
  }

  /**
   * Returns whether a channel must be replaced because the broker has sent no confirm for a long
   * time. The channel is kept while the broker blocks the connection, because another channel would
   * be blocked too.
   */
  private boolean isSilent(PublisherChannel channel, long now) {
    PendingPublish oldest = channel.oldest();
    long silence = Math.max(2 * context.settings().timeout().toNanos(), MIN_SILENCE_NANOS);
    return lock.state().sends()
        && !channel.link().isExclusive()
        && oldest != null
        && now - oldest.sentNanos() >= silence
        && now - channel.advancedNanos() >= silence
        && now - channel.acceptingSince() >= silence;
  }

  /**
   * Returns whether the client library resends an expired message on one connection after another.
   * That message may be what breaks them, and only a new channel is rid of it. An exclusive
   * producer must not be replaced, so its adapter has to drop such a message.
   */
  private static boolean resendsInVain(PublisherChannel channel) {
    if (!channel.sameOldest() || channel.link().isExclusive()) {
      return false;
    }
    PendingPublish inWindow = channel.inFlight().get(channel.oldestAtReconnect());
    PendingPublish oldest =
        inWindow == null ? channel.outage().get(channel.oldestAtReconnect()) : inWindow;
    return oldest != null && oldest.decided();
  }

  /** Must be called when all partitions are connected again. */
  private static void noteOldestAtReconnect(PublisherChannel channel) {
    long oldest = channel.outage().oldestOr(channel.inFlight().oldest());
    channel.setSameOldest(oldest == channel.oldestAtReconnect());
    channel.setOldestAtReconnect(oldest < channel.inFlight().next() ? oldest : 0);
  }

  /** Must be called for each confirm or nack of the open channel. */
  void brokerAnswered(PublisherChannel channel, boolean confirmed, long now) {
    assert lock.isHeld();
    failFast.brokerAnswered(now);
    if (confirmed || channel.outage().isActive() || channel.link().isExclusive()) {
      channel.setNackingSince(0);
    } else if (channel.nackingSince() == 0) {
      channel.setNackingSince(now);
    } else {
      channel.setRetired(channel.retired() || now - channel.nackingSince() > MAX_NACKING_NANOS);
    }
  }

  // The client library calls the following methods, without the lock. The channel may have been
  // replaced, or may still be opening. Then the publisher's state does not change.

  void disconnected(PublisherChannel channel, String detail) {
    lock.lock();
    try {
      channel.setConnected(false);
      if (channels.current() != channel) {
        return;
      }
      channels.connectionLost(detail);
    } finally {
      lock.unlock();
    }
    context.report(
        Event.Type.CONNECTION_LOST,
        "the connection was lost. Floatvalve reconnects. Reason: " + detail);
  }

  void reconnected(PublisherChannel channel) {
    lock.lock();
    try {
      channel.setConnected(true);
      channel.setAcceptingSince(System.nanoTime());
      if (channels.current() != channel) {
        return;
      }
      if (!channel.outage().isActive()) {
        noteOldestAtReconnect(channel);
      }
      channels.reconnected();
    } finally {
      lock.unlock();
    }
    context.report(Event.Type.CONNECTED, "connected again");
  }

  void blocked(PublisherChannel channel, String reason) {
    lock.lock();
    try {
      channel.setBlockedBy(reason);
      channel.setBlockedNanos(System.nanoTime());
      if (channels.current() != channel) {
        return;
      }
      lock.changeState(PublisherState.Event.BLOCKED);
      context.throttling().checkForLimit(reason);
    } finally {
      lock.unlock();
    }
    context.report(
        Event.Type.CONNECTION_BLOCKED,
        "the broker has blocked the connection. Messages wait in the send queue. Reason: "
            + reason);
  }

  void unblocked(PublisherChannel channel) {
    lock.lock();
    try {
      channel.setBlockedBy(null);
      channel.setAcceptingSince(System.nanoTime());
      if (channels.current() != channel) {
        return;
      }
      lock.changeState(PublisherState.Event.UNBLOCKED);
    } finally {
      lock.unlock();
    }
    context.report(Event.Type.CONNECTION_UNBLOCKED, "the broker accepts messages again");
  }

  void partitionsUnavailable(PublisherChannel channel, String names) {
    lock.lock();
    try {
      channel.outage().begin(names, System.nanoTime());
      while (channel.inFlight().size() > 0) { // the partitions of these messages are unknown
        moveOutOfWindow(channel, channel.inFlight().oldest());
      }
    } finally {
      lock.unlock();
    }
  }

  void buffered(PublisherChannel channel, long sequence) {
    lock.lock();
    try {
      if (channel.outage().isActive()) {
        moveOutOfWindow(channel, sequence);
      }
    } finally {
      lock.unlock();
    }
  }

  private static void moveOutOfWindow(PublisherChannel channel, long sequence) {
    PendingPublish pending = channel.inFlight().remove(sequence);
    if (pending != null) {
      pending.restartTimeoutAt(channel.advancedNanos());
      channel.outage().add(sequence, pending);
    }
  }

  void partitionOutageEnded(PublisherChannel channel) {
    lock.lock();
    try {
      channel.outage().end();
      if (channel.connected()) {
        noteOldestAtReconnect(channel);
      }
    } finally {
      lock.unlock();
    }
  }

  void lost(PublisherChannel channel, boolean connection, String detail) {
    Reason reason = connection ? Reason.CONNECTION_LOST : Reason.CHANNEL_CLOSED;
    boolean unused = recovery.handleLoss(channel, reason, detail);
  }

  void fenced(PublisherChannel channel, String detail) {
    recovery.stopAfterFencing(channel, detail);
  }
}
