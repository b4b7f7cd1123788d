package io.floatvalve.internal.publish.send;

import io.floatvalve.Event;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.publish.admit.SendQueueAdmission;
import io.floatvalve.internal.publish.confirm.OutcomeDecider;
import io.floatvalve.internal.publish.message.PublisherSettings;
import io.floatvalve.internal.publish.state.FailFastRule;
import io.floatvalve.internal.publish.state.PublisherChannel;
import io.floatvalve.internal.publish.state.PublisherChannels;
import io.floatvalve.internal.publish.state.PublisherContext;
import io.floatvalve.internal.publish.state.PublisherLock;
import io.floatvalve.internal.publish.state.PublisherState;
import io.floatvalve.internal.spi.Broker;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.PublishLink;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.Condition;
import java.util.function.Function;

/**
 * Keeps a publisher supplied with an open channel (a producer on Pulsar). It opens the first one,
 * and a new one whenever the channel is lost or the publisher gives up on it, for example after a
 * failed write. So the application does not have to reconnect. The unconfirmed messages of a lost
 * channel get the outcome {@code Unknown}, unless the {@link OutcomeDecider} sends them again.
 *
 * <p>Failed attempts are repeated in the background, with delays that grow to 2 seconds, until the
 * publisher is closed. There are two exceptions. If the broker rejects the first channel while the
 * caller still waits, {@link #open} throws. And if another Pulsar producer takes over the topic
 * (fencing), no new channel is opened, and all queued and later messages fail.
 *
 * <p>Pulsar has no producer for a missing topic. Such a publisher counts as connected, as it does
 * on RabbitMQ. It tries again only while messages wait, and each failed attempt returns those that
 * were published before it began.
 */
public final class PublisherRecovery {
  private static final AtomicLong GENERATIONS = new AtomicLong();
  private static final long MAX_LOSS_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
  private static final long STABLE_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final PublisherContext context;
  private final PublisherSettings settings;
  private final PublisherLock lock;
  private final PublisherChannels channels;
  private final Broker broker;
  private final StartupWait startup;
  private final Duration openTimeout;
  private final Function<PublisherChannel, PublishLink.Listener> listeners;
  private final SendQueueAdmission admission;
  private final OutcomeDecider decider;
  private final FailFastRule failFast;
  private final Condition loss;
  private final CompletableFuture<Void> opened = new CompletableFuture<>();

  // guarded by the publisher's lock
  private int attempt; // number of the next attempt; 0 after a channel has worked
  private String reported = ""; // the last failure for which an event was reported
  private boolean awaitsMessage; // the topic is missing, and no attempt is running

  public PublisherRecovery(
      PublisherContext context,
      Broker broker,
      StartupWait startup,
      Duration openTimeout,
      Function<PublisherChannel, PublishLink.Listener> listeners,
      SendQueueAdmission admission,
      OutcomeDecider decider,
      FailFastRule failFast) {
    this.context = context;
    this.settings = context.settings();
    this.lock = context.lock();
    this.channels = context.channels();
    this.broker = broker;
    this.startup = startup;
    this.openTimeout = openTimeout;
    this.listeners = listeners;
    this.admission = admission;
    this.decider = decider;
    this.failFast = failFast;
    this.loss = lock.plain().newCondition();
  }

  /**
   * Opens the first channel. If the broker cannot be reached, this method returns after a few
   * seconds (see {@link StartupWait}), and the attempts continue in the background.
   *
   * @throws BrokerException if the broker rejects the channel
   */
  public void open() {
    context.threads().runInBackground(0, this::reopenChannel);
    boolean unused = startup.await(opened);
  }

  private void reopenChannel() {
    String failure;
    BrokerException.Kind rejected = null;
    long began = System.nanoTime();
    try {
      long generation = GENERATIONS.incrementAndGet();
      if (connect(new PublisherChannel(generation, settings, lock, context.memory(), broker))) {
        startup.brokerAnswered();
        opened.complete(null);
        return;
      }
      failure = "the channel was lost while it was opened";
    } catch (BrokerException e) {
      if (e.kind() == BrokerException.Kind.NO_ROUTE) {
        returnMessages(began, String.valueOf(e.getMessage()));
        return;
      }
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
    lock.lock();
    try {
      if (lock.state() == PublisherState.CLOSED) {
        return;
      }
      delay = Backoff.nanos(attempt++);
      lock.changeState(PublisherState.Event.LOST);
      channels.recordFailure(failure, rejected);
      isNew = !failure.equals(reported);
      reported = failure;
    } finally {
      lock.unlock();
    }
    context.threads().runInBackground(delay, this::reopenChannel);
    if (isNew) { // do not log the same failure for each attempt
      context.report(
          rejected != null ? Event.Type.REFUSED_BY_BROKER : Event.Type.CONNECTION_LOST,
          "cannot connect. Floatvalve keeps trying. Reason: " + failure);
    }
  }

  private void returnMessages(long beganNanos, String detail) {
    boolean wasConnected;
    lock.lock();
    try {
      wasConnected = lock.state().sends() || lock.state() == PublisherState.CLOSED;
      long now = System.nanoTime();
      lock.changeState(PublisherState.Event.CONNECTED);
      failFast.brokerAnswered(now);
      decider.returnQueued(beganNanos, detail, now);
      admission.wakeAll();
      attempt = 0;
      reported = "";
      awaitsMessage = true;
    } finally {
      lock.unlock();
    }
    startup.brokerAnswered();
    opened.complete(null);
    if (!wasConnected) {
      context.report(Event.Type.CONNECTED, "connected to " + broker.describe());
    }
  }

  /** Looks for a missing topic again if a message waits for it. Called by the timer. */
  public void retryIfMessagesWait() {
    assert lock.isHeld();
    if (awaitsMessage && context.queue().first() != null) {
      awaitsMessage = false;
      context.threads().runInBackground(0, this::reopenChannel);
    }
  }

  /** Opens a channel and starts to use it. Returns false if the channel was lost immediately. */
  private boolean connect(PublisherChannel next) {
    if (lock.read(() -> lock.state() == PublisherState.CLOSED)) {
      return true; // a closed publisher needs no channel
    }
    PublishLink link =
        broker.openPublish(
            new Broker.PublishRequest(
                settings.address(), next.generation(), settings.nativeSettings(), openTimeout),
            listeners.apply(next));
    boolean unneeded;
    lock.lock();
    try {
      next.setLink(link);
      if (next.lost()) {
        return false;
      }
      unneeded = lock.state() == PublisherState.CLOSED;
      if (!unneeded) {
        next.setOpenedNanos(System.nanoTime());
        next.setAcceptingSince(next.openedNanos());
        reported = "";
        context.queue().moveDelayedToFront(next.openedNanos());
        channels.opened(next);
      }
    } finally {
      lock.unlock();
    }
    if (unneeded) {
      link.abort();
    } else {
      context.report(Event.Type.CONNECTED, "connected to " + broker.describe());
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
    lock.lock();
    try {
      if (!markAsLost(channel, detail)) {
        return false;
      }
      context.throttling().checkForLimit(detail);
      if (channel.responded() || System.nanoTime() - channel.openedNanos() > STABLE_NANOS) {
        attempt = 0; // the channel worked, so begin with the shortest delay
      }
      delay = Backoff.nanos(attempt++);
      unconfirmed = decider.endAllAttempts(channel, reason, detail);
    } finally {
      lock.unlock();
    }
    context.threads().runInBackground(delay, this::reopenChannel);
    context.report(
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
    channel.setLost(true);
    if (channels.current() != channel) {
      return false;
    }
    PublisherChannel unused = channels.detach();
    loss.signalAll();
    channels.connectionLost(detail);
    return true;
  }

  /** Gives all messages an outcome, and opens no further channel. */
  void stopAfterFencing(PublisherChannel channel, String cause) {
    String detail = "fenced, because another producer has taken over the topic: " + cause;
    lock.lock();
    try {
      if (!markAsLost(channel, detail)) {
        return;
      }
      channels.recordFailure(detail, BrokerException.Kind.CLOSED);
      long unused = decider.endAllAttempts(channel, Reason.CHANNEL_CLOSED, detail);
      decider.rejectQueued(detail, System.nanoTime());
      admission.wakeAll();
    } finally {
      lock.unlock();
    }
    context.report(Event.Type.REFUSED_BY_BROKER, detail + ". This publisher sends nothing more.");
  }

  /** Closes a channel that may still be open, and opens another one. */
  void replace(PublisherChannel channel, Reason reason, String detail) {
    if (handleLoss(channel, reason, detail)) {
      channel.link().abort();
    }
  }

  /** Waits up to 250 ms until the client library reports that a channel was lost. */
  void awaitLossReport(PublisherChannel channel) {
    lock.lock();
    try {
      long left = MAX_LOSS_WAIT_NANOS;
      while (channels.current() == channel && left > 0) {
        left = loss.awaitNanos(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      lock.unlock();
    }
  }
}
