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

  // guarded by the engine's lock
  private int attempt; // number of the next attempt; 0 after a channel has worked
  private String reported = ""; // the last failure for which an event was reported

  ChannelRecovery(
      PublisherEngine engine, StartupWait startup, Duration openTimeout, Condition loss) {
    this.engine = engine;
    this.startup = startup;
    this.openTimeout = openTimeout;
    this.loss = loss;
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
      if (connect(new PublisherChannel(engine, GENERATIONS.incrementAndGet()))) {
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
      engine.channels().recordFailure(failure, rejected);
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
  private boolean connect(PublisherChannel next) {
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
                engine.newListener(next));
    boolean unneeded;
    engine.lock();
    try {
      next.setLink(link);
      if (next.lost) {
        return false;
      }
      unneeded = engine.state() == PublisherState.CLOSED;
      if (!unneeded) {
        next.openedNanos = System.nanoTime();
        next.acceptingSince = next.openedNanos;
        reported = "";
        engine.queue().moveDelayedToFront(next.openedNanos);
        engine.channels().opened(next);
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
  boolean handleLoss(PublisherChannel channel, Reason reason, String detail) {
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
      unconfirmed = engine.decider().endAllAttempts(channel, reason, detail);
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
  private boolean markAsLost(PublisherChannel channel, String detail) {
    channel.lost = true;
    if (engine.channel() != channel) {
      return false;
    }
    PublisherChannel unused = engine.channels().detach();
    loss.signalAll();
    engine.channels().connectionLost(detail);
    return true;
  }

  /** Gives all messages an outcome, and opens no further channel. */
  void stopAfterFencing(PublisherChannel channel, String cause) {
    String detail = "fenced, because another producer has taken over the topic: " + cause;
    engine.lock();
    try {
      if (!markAsLost(channel, detail)) {
        return;
      }
      engine.channels().recordFailure(detail, BrokerException.Kind.CLOSED);
      long unused = engine.decider().endAllAttempts(channel, Reason.CHANNEL_CLOSED, detail);
      engine.decider().rejectQueued(detail, System.nanoTime());
      engine.admission().wakeAll();
    } finally {
      engine.unlock();
    }
    engine.report(Event.Type.REFUSED_BY_BROKER, detail + ". This publisher sends nothing more.");
  }

  /** Closes a channel that may still be open, and opens another one. */
  void replace(PublisherChannel channel, Reason reason, String detail) {
    if (handleLoss(channel, reason, detail)) {
      channel.link().abort();
    }
  }

  /** Waits up to 250 ms until the client library reports that a channel was lost. */
  void awaitLossReport(PublisherChannel channel) {
    engine.lock();
    try {
      long left = MAX_LOSS_WAIT_NANOS;
      while (engine.channel() == channel && left > 0) {
        left = loss.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      engine.unlock();
    }
  }
}
