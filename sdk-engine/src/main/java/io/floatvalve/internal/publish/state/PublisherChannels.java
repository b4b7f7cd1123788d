package io.floatvalve.internal.publish.state;

import io.floatvalve.internal.health.PublisherStatus.Ignored;
import io.floatvalve.internal.spi.BrokerException;
import org.jspecify.annotations.Nullable;

/**
 * Knows which channel a publisher uses now, and what has become of the earlier ones. {@code
 * PublisherRecovery} changes the channel, and the other parts look it up here. Guarded by the
 * publisher's lock.
 */
public final class PublisherChannels {
  private final PublisherLock lock;
  private final IgnoredCounts ignored = new IgnoredCounts();
  private @Nullable PublisherChannel current;
  private PublisherChannel latest; // the newest channel, which may be lost
  private long reopened;
  private String lastLoss = "";
  private BrokerException.@Nullable Kind openFailure; // of the last attempt; CLOSED after fencing

  /** Counts confirms and nacks that came too late. */
  public static final class IgnoredCounts {
    private long lateConfirms;
    private long lateNacks;

    public void count(boolean confirm) {
      if (confirm) {
        lateConfirms++;
      } else {
        lateNacks++;
      }
    }

    public Ignored toStatus() {
      return new Ignored(lateConfirms, lateNacks);
    }
  }

  /** Takes an empty channel, which {@link #latest} returns until the first one is open. */
  public PublisherChannels(PublisherLock lock, PublisherChannel unopened) {
    this.lock = lock;
    this.latest = unopened;
  }

  /** Returns the open channel, or null if there is none. */
  public @Nullable PublisherChannel current() {
    assert lock.isHeld();
    return current;
  }

  /** Returns the newest channel, which may be lost. */
  public PublisherChannel latest() {
    assert lock.isHeld();
    return latest;
  }

  public IgnoredCounts ignored() {
    return ignored;
  }

  public long reconnectCount() {
    assert lock.isHeld();
    return reopened;
  }

  /** Returns why the last channel was lost, or an empty text. */
  public String lastLoss() {
    assert lock.isHeld();
    return lastLoss;
  }

  /** Returns why the broker rejected the last attempt to open a channel, or null. */
  public BrokerException.@Nullable Kind openFailure() {
    assert lock.isHeld();
    return openFailure;
  }

  public boolean isFenced() {
    assert lock.isHeld();
    return openFailure == BrokerException.Kind.CLOSED;
  }

  /** Returns why the broker blocks the connection; empty if it does not. */
  public String blockedBy() {
    assert lock.isHeld();
    String reason = current == null ? null : current.blockedBy;
    return reason == null ? "" : reason;
  }

  /** Starts to use a channel. */
  public void opened(PublisherChannel channel) {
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
  public void recordFailure(String detail, BrokerException.@Nullable Kind kind) {
    assert lock.isHeld();
    lastLoss = detail;
    openFailure = kind;
  }

  /** Must be called when the channel or the connection was lost. */
  public void connectionLost(String detail) {
    assert lock.isHeld();
    lock.changeState(PublisherState.Event.LOST);
    recordFailure(detail, null);
  }

  /** Must be called when the client library has reconnected. */
  public void reconnected() {
    assert lock.isHeld();
    lock.changeState(PublisherState.Event.CONNECTED);
    reopened++;
  }

  /** Removes and returns the open channel, because it is lost or will be closed. */
  public @Nullable PublisherChannel detach() {
    assert lock.isHeld();
    PublisherChannel detached = current;
    current = null;
    return detached;
  }
}
