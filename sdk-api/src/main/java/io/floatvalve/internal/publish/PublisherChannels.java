package io.floatvalve.internal.publish;

import io.floatvalve.internal.health.PublisherStatus.Ignored;
import io.floatvalve.internal.spi.BrokerException;
import org.jspecify.annotations.Nullable;

/**
 * Knows which channel a publisher uses now, and what has become of the earlier ones. {@link
 * ChannelRecovery} changes the channel, and the other parts look it up here. Guarded by the
 * engine's lock.
 */
final class PublisherChannels {
  private final PublisherEngine engine;
  private final IgnoredCounts ignored = new IgnoredCounts();
  private @Nullable PublisherChannel current;
  private PublisherChannel latest; // the newest channel, which may be lost
  private long reopened;
  private String lastLoss = "";
  private BrokerException.@Nullable Kind openFailure; // of the last attempt; CLOSED after fencing

  /** Counts confirms, nacks and returns that came too late or for unknown messages. */
  static final class IgnoredCounts {
    long lateConfirms;
    long lateNacks;
    long ofOldChannels;
    long unknownConfirms;
    long unknownReturns;

    Ignored toStatus() {
      return new Ignored(lateConfirms, lateNacks, ofOldChannels, unknownConfirms, unknownReturns);
    }
  }

  /** The first channel is never opened. It stands in for {@link #latest} until there is one. */
  PublisherChannels(PublisherEngine engine, PublisherChannel unopened) {
    this.engine = engine;
    this.latest = unopened;
  }

  /** Returns the open channel, or null if there is none. */
  @Nullable PublisherChannel current() {
    assert engine.holdsLock();
    return current;
  }

  /** Returns the newest channel, which may be lost. */
  PublisherChannel latest() {
    assert engine.holdsLock();
    return latest;
  }

  IgnoredCounts ignored() {
    assert engine.holdsLock();
    return ignored;
  }

  long reconnectCount() {
    assert engine.holdsLock();
    return reopened;
  }

  /** Returns why the last channel was lost, or an empty text. */
  String lastLoss() {
    assert engine.holdsLock();
    return lastLoss;
  }

  /** Returns why the broker rejected the last attempt to open a channel, or null. */
  BrokerException.@Nullable Kind openFailure() {
    assert engine.holdsLock();
    return openFailure;
  }

  boolean isFenced() {
    assert engine.holdsLock();
    return openFailure == BrokerException.Kind.CLOSED;
  }

  /** Returns why the broker blocks the connection; empty if it does not. */
  String blockedBy() {
    assert engine.holdsLock();
    String reason = current == null ? null : current.blockedBy;
    return reason == null ? "" : reason;
  }

  /** Starts to use a channel. */
  void opened(PublisherChannel channel) {
    assert engine.holdsLock();
    reopened += latest.generation == 0 ? 0 : 1;
    current = channel;
    latest = channel;
    engine.changeState(
        channel.connected ? PublisherState.Event.CONNECTED : PublisherState.Event.LOST);
    if (channel.blockedBy != null) {
      engine.changeState(PublisherState.Event.BLOCKED);
    }
  }

  /** Records why there is no channel. The kind is null unless the broker has rejected it. */
  void recordFailure(String detail, BrokerException.@Nullable Kind kind) {
    assert engine.holdsLock();
    lastLoss = detail;
    openFailure = kind;
  }

  /** Must be called when the channel or the connection was lost. */
  void connectionLost(String detail) {
    assert engine.holdsLock();
    engine.changeState(PublisherState.Event.LOST);
    recordFailure(detail, null);
  }

  /** Must be called when the client library has reconnected. */
  void reconnected() {
    assert engine.holdsLock();
    engine.changeState(PublisherState.Event.CONNECTED);
    reopened++;
  }

  /** Removes and returns the open channel, because it is lost or will be closed. */
  @Nullable PublisherChannel detach() {
    assert engine.holdsLock();
    PublisherChannel detached = current;
    current = null;
    return detached;
  }
}
