package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.statistics.ConsumerStatistics;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.BrokerException;
import io.floatvalve.internal.spi.BrokerLimits;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.start.StartupWait;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Opens the channel of a consumer, and opens a new one whenever it is lost, so that the consumer
 * survives network failures and broker restarts. A channel is lost when it has closed for good. Its
 * messages cannot be acknowledged, so the consumer forgets them, and the broker redelivers them. If
 * the client library reconnects by itself, this class only reports that.
 *
 * <p>If opening fails, it is repeated with growing delays, even if the broker has rejected the
 * channel, because the reason can be temporary. For example, the broker may not have noticed yet
 * that the old channel was lost. Only at startup is a rejection thrown to the application. The
 * delays also grow if channels are lost within 5 s after they were opened. No channel is opened
 * during a {@link Suspension}. On RabbitMQ, an attempt takes about four more threads, which stay
 * for 15 seconds so that the next attempt can use them.
 *
 * <p>If RabbitMQ's consumer timeout has closed the channel, and further timeouts would exceed the
 * delivery limit of a message, this class pauses the consumer so that the broker does not drop the
 * message. The application must then resume or restart the consumer.
 */
public final class ConsumerRecovery implements ConsumerChannel.Listener, FindingSource {
  private static final long SHORT_LIFE_NANOS = 5_000_000_000L;
  private static final int MANY_SHORT_LIVED = 3;

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;
  private final Executor threads; // no limit, so that all consumers can reconnect at the same time
  private final StartupWait startup;
  private final PrefetchController prefetch;
  private final ConsumerStatistics statistics;
  private final ChannelOpener opener;
  private final ChannelCleanup cleanup;
  private final Suspension suspension;
  private final CompletableFuture<Void> started = new CompletableFuture<>();
  private volatile @Nullable Finding limitNear; // written under the consumer's lock

  /** How many channels in a row were lost within 5 seconds after they were opened. */
  private volatile int shortLived; // written by the timer only

  private String reported = ""; // the last failure for which an event was reported

  public ConsumerRecovery(
      ConsumerContext context,
      Executor threads,
      StartupWait startup,
      PrefetchController prefetch,
      ConsumerStatistics statistics,
      HandlerWaits handlers,
      ChannelOpener opener,
      ChannelCleanup cleanup) {
    this.settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();
    this.threads = threads;
    this.startup = startup;
    this.prefetch = prefetch;
    this.statistics = statistics;
    this.opener = opener;
    this.cleanup = cleanup;
    this.suspension = new Suspension(context, threads, handlers, opener, cleanup, this);
  }

  /** Ends a pause and a suspension, and subscribes again. */
  public void resume() {
    state.lock();
    try {
      state.resume();
      limitNear = null;
    } finally {
      state.unlock();
    }
    suspension.end();
    prefetch.updateChannel();
    state.wake();
  }

  public Suspension suspension() {
    return suspension;
  }

  @Override
  public List<Finding> findings(long now) {
    return Stream.ofNullable(limitNear).toList();
  }

  /**
   * Returns true if the last three channels were lost soon after they were opened, and this channel
   * is still new. Health checks then report the consumer as disconnected.
   */
  public boolean isLostRepeatedly(ConsumerChannel channel) {
    return shortLived >= MANY_SHORT_LIVED && channel.ageNanos() < SHORT_LIFE_NANOS;
  }

  /**
   * Opens the first channel. If the broker cannot be reached, this method returns after a few
   * seconds (see {@link StartupWait}), and the attempts continue in the background.
   *
   * @throws BrokerException if the broker rejects the channel
   */
  public void start() {
    reopenChannel(1);
    startup.await(started);
  }

  @Override
  public boolean isStartWaiting() {
    return !started.isDone();
  }

  private void reopenChannel(int attempt) {
    try {
      threads.execute(() -> tryToOpen(attempt));
    } catch (Throwable e) { // such as an OutOfMemoryError, if no thread can be started
      timer.runAfter(() -> reopenChannel(attempt + 1), Backoff.nanos(attempt));
    }
  }

  private void tryToOpen(int attempt) {
    if (state.isClosing() || suspension.defers(() -> reopenChannel(1))) {
      return;
    }
    try {
      ConsumerChannel next = opener.open(this);
      reported = "";
      startup.brokerAnswered();
      if (opener.isReplaced(next)) {
        next.link().close(settings.timeouts().channelClose());
      } else {
        startUsing(next);
      }
      started.complete(null);
    } catch (Throwable e) { // also unexpected exceptions of an adapter: try again
      if (e instanceof BrokerException known
          && known.isRefusal()
          && started.completeExceptionally(e)) {
        return; // start() throws the exception
      }
      reportAndRetry(attempt, e);
    }
  }

  /** A standby is subscribed too, and RabbitMQ does not tell a consumer whether it is one. */
  private static String describeSubscription(ReceiveLink link) {
    String note = link.traits().note();
    return "is subscribed"
        + (link.traits().singleActive()
            ? ", as the queue's single active consumer or as a standby"
            : "")
        + (note.isEmpty() ? "" : "; " + note);
  }

  private void startUsing(ConsumerChannel next) {
    boolean closedMeanwhile;
    state.lock();
    try {
      closedMeanwhile = state.isClosed();
      if (!closedMeanwhile) {
        state.setChannel(next);
        prefetch.channelOpened(next);
        statistics.countOpenedChannel();
      }
    } finally {
      state.unlock();
    }
    if (closedMeanwhile) {
      next.markLost();
      next.link().close(settings.timeouts().channelClose());
      return;
    }
    events.report(Event.Type.CONNECTED, describeSubscription(next.link()), null);
    if (next.isLost()) { // lost() was called before the channel was set, so it had no effect
      timer.runSoon(() -> replaceLostChannel(next));
    } else {
      suspension.closeChannelIfWanted();
      prefetch.updateChannel();
      state.wake();
    }
  }

  private void reportAndRetry(int attempt, Throwable failure) {
    String reason = describe(failure);
    if (!reason.equals(reported)) {
      reported = reason;
      BrokerException.Kind openError = openError(failure);
      statistics.recordLostChannel(reason, openError);
      // Further attempts do not help with such an error, so the text must promise none.
      String next =
          openError == BrokerException.Kind.INVALID || openError == BrokerException.Kind.UNSAFE
              ? ""
              : " Floatvalve keeps trying.";
      events.report(
          openError != null ? Event.Type.REFUSED_BY_BROKER : Event.Type.CONNECTION_LOST,
          "cannot receive messages." + next + " Reason: " + reason,
          null);
    }
    timer.runAfter(() -> reopenChannel(attempt + 1), Backoff.nanos(attempt));
  }

  private static String describe(Throwable failure) {
    return failure instanceof BrokerException && failure.getMessage() != null
        ? failure.getMessage()
        : Printable.describe(failure);
  }

  /** Returns why the broker rejected the channel, or null if it could not be reached. */
  private static BrokerException.@Nullable Kind openError(Throwable failure) {
    return failure instanceof BrokerException e && e.kind() != BrokerException.Kind.UNREACHABLE
        ? e.kind()
        : null;
  }

  @Override
  public void messageAvailable() {
    state.wakeReceiver();
  }

  /** Called by the client library when the channel was lost. */
  @Override
  public void lost(ConsumerChannel channel, String detail) {
    statistics.recordLostChannel(detail, null);
    timer.runSoon(
        () -> {
          if (state.channel() == channel) {
            events.report(
                Event.Type.CONNECTION_LOST,
                "the channel was lost. Floatvalve opens another one. Reason: " + detail,
                null);
          }
          replaceLostChannel(channel);
        });
  }

  /** Called by the client library when it has lost the connection and reconnects. */
  @Override
  public void disconnected(String detail) {
    statistics.recordLostChannel(detail, null);
    timer.runSoon(
        () ->
            events.report(
                Event.Type.CONNECTION_LOST,
                "the connection was lost. Floatvalve reconnects. Reason: " + detail,
                null));
  }

  @Override
  public void partlyDisconnected(String detail) {
    statistics.recordLostChannel(detail, null);
  }

  /** Called by the client library when it has reconnected. */
  @Override
  public void reconnected() {
    timer.runSoon(() -> events.report(Event.Type.CONNECTED, "is subscribed again", null));
    state.wake();
  }

  private void replaceLostChannel(ConsumerChannel lost) {
    if (state.channel() == lost && stopUsing(lost)) {
      pauseBeforeDeliveryLimit(lost.link().limits());
      reopenAfter(lost);
    }
  }

  /** Closes a channel that works. Waits for the broker. */
  void closeAndReopen(ConsumerChannel channel, Duration timeout) {
    if (!channel.isLost() && stopUsing(channel)) {
      channel.markLost();
      channel.link().close(timeout);
      reopenChannel(1);
    }
  }

  /** Closes a channel that works in the background, and then treats it like any lost one. */
  @Override
  public void closeAsLost(ConsumerChannel channel, String reason) {
    state.lock();
    try {
      if (channel.isLost()) {
        return;
      }
      channel.markLost();
    } finally {
      state.unlock();
    }
    Runnable close =
        () -> {
          try {
            channel.link().close(settings.timeouts().channelClose());
          } finally {
            timer.runSoon(() -> shortLived = 0); // The channel itself has not failed.
            lost(channel, reason);
          }
        };
    try {
      threads.execute(close);
    } catch (Throwable e) { // such as an OutOfMemoryError, if no thread can be started
      close.run();
    }
  }

  /** Returns false if the channel needs no replacement. */
  private boolean stopUsing(ConsumerChannel lost) {
    boolean timedOut = lost.link().limits().hasTimedOut();
    boolean unsubscribes =
        (timedOut || lost.link().limits().nearDeliveryLimit() != null)
            && lost.link().limits().staysUnsubscribedInPause();
    state.lock();
    try {
      if (state.channel() != lost || state.isClosed()) {
        return false;
      }
      state.setChannel(null);
      if (unsubscribes && state.isPaused()) {
        state.stayUnsubscribed();
      }
      if (timedOut) {
        prefetch.channelTimedOut(lost);
      }
      cleanup.channelEnded(lost, timedOut);
    } finally {
      state.unlock();
    }
    state.wake();
    return true;
  }

  /** Other losses than a timeout cause no pause, because the next channel may make progress. */
  private void pauseBeforeDeliveryLimit(BrokerLimits lost) {
    String evidence =
        lost.hasTimedOut() && lost.staysUnsubscribedInPause() ? lost.nearDeliveryLimit() : null;
    if (evidence == null) {
      return;
    }
    Finding finding =
        new Finding(
            "delivery-limit-near",
            "the consumer has paused, because further consumer timeouts would exceed the delivery limit",
            List.of(evidence),
            "fix what keeps the messages from being handled, then call resume() or restart the consumer");
    state.lock();
    try {
      state.pause();
      state.stayUnsubscribed();
      limitNear = finding;
    } finally {
      state.unlock();
    }
    events.report(
        Event.Type.STALLED, finding.what() + " (" + evidence + "); " + finding.remedy(), null);
  }

  private void reopenAfter(ConsumerChannel lost) {
    // If several channels in a row were lost soon after they were opened, wait longer before
    // opening the next one.
    shortLived = lost.ageNanos() < SHORT_LIFE_NANOS ? shortLived + 1 : 0;
    timer.runAfter(() -> reopenChannel(1), shortLived == 0 ? 0 : Backoff.nanos(shortLived));
  }
}
