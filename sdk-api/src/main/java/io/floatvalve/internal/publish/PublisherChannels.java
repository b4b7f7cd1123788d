package io.floatvalve.internal.publish;

import io.floatvalve.internal.health.PublisherStatus.Ignored;
import io.floatvalve.internal.spi.BrokerException;
import org.jspecify.annotations.Nullable;

/**
 * Knows which channel a publisher uses now, and what has become of the earlier ones. {@link
 * ChannelRecovery} changes the channel, and the other parts look it up here. Guarded by the
 * publisher's lock.
 */
final class PublisherChannels {
  private final PublisherLock lock;
  private final IgnoredCounts ignored = new IgnoredCounts();
  private @Nullable PublisherChannel current;
  private PublisherChannel latest; // the newest channel, which may be lost
  private long reopened;
  private String lastLoss = "";
  private BrokerException.@Nullable Kind openFailure; // of the last attempt; CLOSED after fencing

  /** Counts confirms and nacks that came too late. */
  static final class IgnoredCounts {
    long lateConfirms;
    long lateNacks;

    Ignored toStatus() {
      return new Ignored(lateConfirms, lateNacks);
    }
  }

  /** Takes an empty channel, which {@link #latest} returns until the first one is open. */
  PublisherChannels(PublisherLock lock, PublisherChannel unopened) {
    this.lock = lock;
    this.latest = unopened;
  }

  /** Returns the open channel, or null if there is none. */
  @Nullable PublisherChannel current() {
    assert lock.isHeld();
    return current;
  }

  /** Returns the newest channel, which may be lost. */
  PublisherChannel latest() {
    assert lock.isHeld();
    return latest;
  }

  IgnoredCounts ignored() {
    return ignored;
  }

  long reconnectCount() {
    assert lock.isHeld();
    return reopened;
  }

  /** Returns why the last channel was lost, or an empty text. */
  String lastLoss() {
    assert lock.isHeld();
    return lastLoss;
  }

  /** Returns why the broker rejected the last attempt to open a channel, or null. */
  BrokerException.@Nullable Kind openFailure() {
    assert lock.isHeld();
    return openFailure;
  }

  boolean isFenced() {
    assert lock.isHeld();
    return openFailure == BrokerException.Kind.CLOSED;
  }

  /** Returns why the broker blocks the connection; empty if it does not. */
  String blockedBy() {
    assert lock.isHeld();
    String reason = current == null ? null : current.blockedBy;
    return reason == null ? "" : reason;
  }

  /** Starts to use a channel. */
  void opened(PublisherChannel channel) {
    assert lock.isHeld();
    reopened += latest.generation == 0 ? 0 : 1;
    current = channel;
    latest = channel;
    lock.changeState(
        channel.connected ? PublisherState.Event.CONNECTED : PublisherState.Event.LOST);
    if (channel.blockedBy != null) {
      lock.changeState(PublisherState.Event.BLOCKED);
    }
  }

  /** Records why there is no channel. The kind is null unless the broker has rejected it. */
  void recordFailure(String detail, BrokerException.@Nullable Kind kind) {
    assert lock.isHeld();
    lastLoss = detail;
    openFailure = kind;
  }

  /** Must be called when the channel or the connection was lost. */
  void connectionLost(String detail) {
    assert lock.isHeld();
    lock.changeState(PublisherState.Event.LOST);
    recordFailure(detail, null);
  }

  /** Must be called when the client library has reconnected. */
  void reconnected() {
    assert lock.isHeld();
    lock.changeState(PublisherState.Event.CONNECTED);
    reopened++;
  }

  /** Removes and returns the open channel, because it is lost or will be closed. */
  @Nullable PublisherChannel detach() {
    assert lock.isHeld();
    PublisherChannel detached = current;
    current = null;
    return detached;
  }
}
