package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.util.Backoff;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Closes the channel of a consumer for a while, and has a new one opened when the consumer resumes.
 * That is called suspending the consumer, and is needed when a Spring context is stopped but not
 * closed.
 *
 * <p>A paused consumer keeps its channel. A suspended one does not, so the broker gets all its
 * messages back, and another consumer can become the exclusive or single active one. Running
 * handlers finish before the channel is closed.
 */
public final class Suspension {
  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final ConsumerTimer timer;
  private final Executor threads;
  private final HandlerWaits handlers;
  private final ChannelOpener opener;
  private final ChannelCleanup cleanup;
  private final ConsumerRecovery recovery;

  private @Nullable Runnable deferredOpen; // guarded by the consumer's lock
  private volatile CountDownLatch closed = new CountDownLatch(0);

  Suspension(
      ConsumerContext context,
      Executor threads,
      HandlerWaits handlers,
      ChannelOpener opener,
      ChannelCleanup cleanup,
      ConsumerRecovery recovery) {
    this.settings = context.settings();
    this.state = context.state();
    this.timer = context.timer();
    this.threads = threads;
    this.handlers = handlers;
    this.opener = opener;
    this.cleanup = cleanup;
    this.recovery = recovery;
  }

  /** Closes the channel in the background, as soon as the application has finished its messages. */
  public void begin() {
    state.runLocked(() -> state.setSuspensionWanted(true));
    closeChannelIfWanted();
  }

  /** Waits for {@link #begin} until a {@link System#nanoTime}, but not for pulled messages. */
  public void await(long deadline) {
    try {
      boolean unused = closed.await(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void end() {
    Runnable open;
    state.lock();
    try {
      state.setSuspensionWanted(false);
      open = deferredOpen;
      deferredOpen = null;
    } finally {
      state.unlock();
    }
    if (open != null) {
      open.run();
    }
  }

  /** Returns true if no channel may be opened now. {@link #end} then runs {@code open}. */
  boolean defers(Runnable open) {
    if (!state.locked(state::isSuspensionWanted)) {
      return false;
    }
    opener.closeSession(timeout()); // it may keep the retries of a lost channel
    state.lock();
    try {
      boolean wanted = state.isSuspensionWanted();
      deferredOpen = wanted ? open : null;
      return wanted;
    } finally {
      state.unlock();
    }
  }

  /** Must also be called when a channel was opened. */
  void closeChannelIfWanted() {
    ConsumerChannel channel;
    CountDownLatch done = new CountDownLatch(1);
    state.lock();
    try {
      channel = state.claimChannelToSuspend();
      if (channel == null) {
        return;
      }
      closed = done;
    } finally {
      state.unlock();
    }
    closeInBackground(channel, done, 1);
  }

  private void closeInBackground(ConsumerChannel channel, CountDownLatch done, int attempt) {
    if (state.isClosing() || channel.isLost()) {
      done.countDown();
      return;
    }
    try {
      threads.execute(() -> close(channel, done));
    } catch (Throwable e) { // such as an OutOfMemoryError, if no thread can be started
      timer.runAfter(() -> closeInBackground(channel, done, attempt + 1), Backoff.nanos(attempt));
    }
  }

  private void close(ConsumerChannel channel, CountDownLatch done) {
    try {
      cleanup.stopDeliveries(channel, timeout());
      if (settings.pulls() && awaits(channel, Stage.HANDLING)) {
        done.countDown();
      }
      handlers.awaitWhile(() -> awaits(channel, Stage.HANDLING));
      long deadline = System.nanoTime() + timeout().toNanos();
      handlers.awaitWhile(
          () ->
              (awaits(channel, Stage.FAILED) || awaits(channel, Stage.CONFIRMING))
                  && System.nanoTime() - deadline < 0);
      int unused = channel.link().flush(channel.isLost() ? Duration.ZERO : timeout());
    } finally {
      if (!state.isClosing()) {
        recovery.closeAndReopen(channel, timeout());
      }
      done.countDown();
    }
  }

  /** Returns whether the channel must stay open for messages in this stage. */
  private boolean awaits(ConsumerChannel channel, Stage stage) {
    return state.locked(
        () ->
            state.isSuspensionWanted()
                && !channel.isLost()
                && !state.isClosing()
                && handlers.isAnyIn(stage));
  }

  private Duration timeout() {
    return settings.timeouts().channelClose();
  }
}
