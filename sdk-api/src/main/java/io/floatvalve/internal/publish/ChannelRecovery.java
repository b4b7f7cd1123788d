package io.floatvalve.internal.publish;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.StartupWait;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a publisher supplied with an open channel (a producer on Pulsar). It opens the first one,
 * and a new one whenever the channel is lost or the publisher gives up on it, for example after a
 * failed write. So the application does not have to reconnect. The unconfirmed messages of a lost
 * channel get the outcome {@code Unknown}, or are sent again with {@code resendUnconfirmed(true)}.
 *
 * <p>Failed attempts are repeated in the background, with delays that grow to 2 seconds, until the
 * publisher is closed. There are two exceptions. If the broker rejects the first channel while the
 * caller still waits, {@link #open} throws. And if another Pulsar producer takes over the topic
 * (fencing), no new channel is opened, and all queued and later messages fail.
 */
final class ChannelRecovery {
  private static final AtomicLong GENERATIONS = new AtomicLong();
  private static final long MAX_LOSS_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long STABLE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PublisherEngine engine;
  private final StartupWait startup;
  private final Duration openTimeout;
  private final Condition loss;
  private final CompletableFuture<Void> opened = new CompletableFuture<>();
  private final ConfirmTracker.IgnoredCounts counts = new ConfirmTracker.IgnoredCounts();

  // guarded by the engine's lock
  private @Nullable ConfirmTracker current;
  private ConfirmTracker latest; // the newest channel, which may be lost
  private int attempt; // number of the next attempt; 0 after a channel has worked
  private long reopened;
  private String lastLoss = "";
  private BrokerException.@Nullable Kind openFailure; // of the last attempt; CLOSED after fencing
  private String reported = ""; // the last failure for which an event was reported

  ChannelRecovery(
      PublisherEngine engine, StartupWait startup, Duration openTimeout, Condition loss) {
    this.engine = engine;
    this.startup = startup;
    this.openTimeout = openTimeout;
    this.loss = loss;
    this.latest = new ConfirmTracker(engine, 0, counts);
  }

  /** Returns the open channel, or null if there is none. */
  @Nullable ConfirmTracker current() {
    assert engine.holdsLock();
    return current;
  }

  /** Returns the newest channel, which may be lost. */
  ConfirmTracker latest() {
    assert engine.holdsLock();
    return latest;
  }

  ConfirmTracker.IgnoredCounts counts() {
    assert engine.holdsLock();
    return counts;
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

  /** Returns why the broker blocks the connection; empty if it does not. */
  String blockedBy() {
    assert engine.holdsLock();
    String reason = current == null ? null : current.blockedBy;
    return reason == null ? "" : reason;
  }

  /** Must be called when the channel or the connection was lost. */
  void connectionLost(String detail) {
    assert engine.holdsLock();
    engine.changeState(PublisherState.Event.LOST);
    lastLoss = detail;
    openFailure = null;
  }

  /** Must be called when the client library has reconnected. */
  void reconnected() {
    assert engine.holdsLock();
    reopened++;
  }

  /** Removes and returns the open channel, so that the publisher can close it. */
  @Nullable ConfirmTracker detach() {
    assert engine.holdsLock();
    ConfirmTracker detached = current;
    current = null;
    return detached;
  }

  /**
   * Opens the first channel. If the broker cannot be reached, this method returns after a few
   * seconds (see {@link StartupWait}), and the attempts continue in the background.
   *
   * @throws BrokerException if the broker rejects the channel
   */
  void open() {
    engine.threads().runInBackground(0, this::reopenChannel);
    boolean unused = startup.await(opened);
  }

  private void reopenChannel() {
    String failure;
    BrokerException.Kind rejected = null;
    try {
      if (connect(new ConfirmTracker(engine, GENERATIONS.incrementAndGet(), counts))) {
        startup.brokerAnswered();
        opened.complete(null);
        return;
      }
      failure = "the channel was lost while it was opened";
    } catch (BrokerException e) {
      rejected = e.kind() == BrokerException.Kind.UNREACHABLE ? null : e.kind();
      if (e.isRefusal() && opened.completeExceptionally(e)) {
        return; // the thread that waits in `open` throws the exception
      }
      if (e.kind() == BrokerException.Kind.CLOSED) {
        return;
      }
      failure = String.valueOf(e.getMessage());
    } catch (Throwable e) { // such as an OutOfMemoryError
      failure = e.toString();
    }
    long delay;
    boolean isNew;
    engine.lock();
    try {
      if (engine.state() == PublisherState.CLOSED) {
        return;
      }
      delay = Backoff.nanos(attempt++);
      lastLoss = failure;
      openFailure = rejected;
      isNew = !failure.equals(reported);
      reported = failure;
    } finally {
      engine.unlock();
    }
    engine.threads().runInBackground(delay, this::reopenChannel);
    if (isNew) { // do not log the same failure for each attempt
      engine.report(
          rejected != null ? Event.Type.REFUSED_BY_BROKER : Event.Type.CONNECTION_LOST,
          "cannot connect. Floatvalve keeps trying. Reason: " + failure);
    }
  }

  /** Opens a channel and starts to use it. Returns false if the channel was lost immediately. */
  private boolean connect(ConfirmTracker next) {
    if (engine.isClosed()) {
      return true; // a closed publisher needs no channel
    }
    PublisherSettings settings = engine.settings();
    PublishLink link =
        engine
            .broker()
            .openPublish(
                new Broker.PublishRequest(
                    settings.address(), next.generation, settings.nativeSettings(), openTimeout),
                next);
    boolean unneeded;
    engine.lock();
    try {
      next.setLink(link);
      if (next.lost) {
        return false;
      }
      unneeded = engine.state() == PublisherState.CLOSED;
      if (!unneeded) {
        reopened += latest.generation == 0 ? 0 : 1;
        next.openedNanos = System.nanoTime();
        next.acceptingSince = next.openedNanos;
        current = next;
        latest = next;
        reported = "";
        engine.channelOpened(next);
      }
    } finally {
      engine.unlock();
    }
    if (unneeded) {
      link.abort();
    } else {
      engine.report(Event.Type.CONNECTED, "connected to " + engine.broker().describe());
    }
    return true;
  }

  /**
   * Opens another channel instead of a lost one. Each unconfirmed message of the lost channel gets
   * an outcome, or is sent again on the next channel.
   *
   * @return false if the loss of this channel was already handled
   */
  boolean handleLoss(ConfirmTracker channel, Reason reason, String detail) {
    long unconfirmed;
    long delay;
    engine.lock();
    try {
      if (!markAsLost(channel, detail)) {
        return false;
      }
      engine.throttling().checkForLimit(detail);
      if (channel.responded || System.nanoTime() - channel.openedNanos > STABLE_NANOS) {
        attempt = 0; // the channel worked, so begin with the shortest delay
      }
      delay = Backoff.nanos(attempt++);
      unconfirmed = channel.endAllAttempts(reason, detail);
    } finally {
      engine.unlock();
    }
    engine.threads().runInBackground(delay, this::reopenChannel);
    engine.report(
        Event.Type.CONNECTION_LOST,
        (reason == Reason.CHANNEL_CLOSED ? "the channel was closed" : "the connection was lost")
            + " with "
            + TextFormat.count(unconfirmed, "unconfirmed message")
            + ". Floatvalve reconnects. Reason: "
            + detail);
    return true;
  }

  /** Stops using a channel. Returns false if it was not the current one. */
  private boolean markAsLost(ConfirmTracker channel, String detail) {
    channel.lost = true;
    if (current != channel) {
      return false;
    }
    current = null;
    loss.signalAll();
    connectionLost(detail);
    return true;
  }

  /** Gives all messages an outcome, and opens no further channel. */
  void stopAfterFencing(ConfirmTracker channel, String cause) {
    String detail = "fenced, because another producer has taken over the topic: " + cause;
    engine.lock();
    try {
      if (!markAsLost(channel, detail)) {
        return;
      }
      openFailure = BrokerException.Kind.CLOSED;
      long unused = channel.endAllAttempts(Reason.CHANNEL_CLOSED, detail);
      engine.decider().rejectQueued(detail, System.nanoTime());
      engine.admission().wakeAll();
    } finally {
      engine.unlock();
    }
    engine.report(Event.Type.REFUSED_BY_BROKER, detail + ". This publisher sends nothing more.");
  }

  boolean isFenced() {
    assert engine.holdsLock();
    return openFailure == BrokerException.Kind.CLOSED;
  }

  /** Closes a channel that may still be open, and opens another one. */
  void replace(ConfirmTracker channel, Reason reason, String detail) {
    if (handleLoss(channel, reason, detail)) {
      channel.link().abort();
    }
  }

  /** Waits up to 250 ms until the client library reports that a channel was lost. */
  void awaitLossReport(ConfirmTracker channel) {
    engine.lock();
    try {
      long left = MAX_LOSS_WAIT_NANOS;
      while (current == channel && left > 0) {
        left = loss.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      engine.unlock();
    }
  }
}
