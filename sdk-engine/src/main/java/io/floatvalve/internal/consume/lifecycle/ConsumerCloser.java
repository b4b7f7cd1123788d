package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.state.ConsumerChannel;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.spi.ReceiveLink;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Shuts a consumer down gracefully, so that as few messages as possible are handled twice.
 *
 * <p>It first drains the consumer: it stops the deliveries, requeues the messages that no handler
 * has started, and waits for the running handlers and their acknowledgements. It does not wait for
 * messages that the application holds from a pull consumer. Then it closes the channel, and removes
 * the consumer from {@code Consumers}. The broker redelivers whatever is still unacknowledged when
 * the timeout expires.
 *
 * <p>Several threads may close a consumer at once, directly or through its {@code Messaging}. Each
 * of them waits for the handlers and for the closed channel, and the earliest deadline applies. But
 * only one at a time talks to the broker. Pulsar's client lets a flush return while another thread
 * is still sending the acknowledgements, which the request to close would then overtake.
 *
 * <p>During that wait, a consumer of a quorum queue or of Pulsar can still receive messages up to
 * its prefetch, which reach other instances only when it has closed. Pausing it first would pass
 * them on sooner. But a pause moves messages, and an unknown TTL or limit could then delete them.
 */
public final class ConsumerCloser {
  private static final long MIN_CLOSE_NANOS = 1_000_000_000L;

  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final HandlerWaits handlers;
  private final ChannelOpener opener;
  private final ChannelCleanup cleanup;
  private final Runnable onClosed;
  private final CountDownLatch closed = new CountDownLatch(1);
  private final ReentrantLock turn = new ReentrantLock();
  private volatile boolean drained; // whether drainOnce has ended
  private volatile boolean cutShort; // whether closeWithin has left messages unacknowledged
  private volatile boolean handlersGivenUp;
  private volatile @Nullable ConsumerChannel givenUp; // counts as lost, but must still be closed

  public ConsumerCloser(
      ConsumerContext context,
      HeldMessages held,
      HandlerWaits handlers,
      ChannelOpener opener,
      ChannelCleanup cleanup,
      Runnable onClosed) {
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.handlers = handlers;
    this.opener = opener;
    this.cleanup = cleanup;
    this.onClosed = onClosed;
  }

  /**
   * Stops receiving messages, requeues messages that no handler has started, and waits until the
   * running handlers have returned and the acknowledgements were sent.
   *
   * @param awaitHandlers whether to wait for running handlers, retries and dead letters
   * @return false if a handler is still running, or if the broker may redeliver messages
   */
  private boolean drain(Duration timeout, boolean awaitHandlers) {
    long deadline = System.nanoTime() + timeout.toNanos();
    state.stopReceiving();
    inTurn(deadline, () -> cleanup.stopDeliveries(state.channel(), timeLeft(deadline)));
    boolean ended = !awaitHandlers || handlers.await(deadline, true);
    AtomicLong open = new AtomicLong(state.locked(unsettled::unacknowledged));
    inTurn(deadline, () -> open.addAndGet(flushAcks(deadline)));
    return open.get() == 0 && ended;
  }

  /** Runs a step when those of other threads have ended, but at the deadline in any case. */
  private void inTurn(long deadline, Runnable step) {
    boolean locked = false;
    try {
      locked = turn.tryLock(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    try {
      step.run();
    } finally {
      if (locked) {
        turn.unlock();
      }
    }
  }

  private long flushAcks(long deadline) {
    ConsumerChannel channel = state.channel();
    if (channel != null) {
      return channel.link().flush(channel.isLost() ? Duration.ZERO : timeLeft(deadline));
    }
    ReceiveLink newest = opener.newest();
    return newest == null ? 0 : newest.flush(Duration.ZERO);
  }

  public static Duration timeLeft(long deadline) {
    return Duration.ofNanos(Math.max(0, deadline - System.nanoTime()));
  }

  /**
   * Calls {@link #drain}. Further calls have no effect. Returns false if handlers are still
   * running, or messages are unacknowledged, also because another thread has closed the channel.
   */
  public boolean drainOnce(Duration timeout) {
    if (drained) {
      return true;
    }
    boolean complete = drain(timeout, true);
    drained = true;
    return complete && !cutShort;
  }

  public void giveUpHandlers() {
    handlersGivenUp = true;
    state.stopReceiving();
    ConsumerChannel channel = state.channel();
    if (channel != null && !channel.isLost()) {
      givenUp = channel;
      channel.markLost();
    }
  }

  public void closeWithin(Duration timeout) {
    boolean awaitHandlers = !drained && !handlersGivenUp;
    if (awaitHandlers && state.isClosing() && handlers.isCalledByHandler()) {
      // Prevent a deadlock: the thread that closes the consumer waits for the handler that has
      // called this method.
      return;
    }
    // An interrupt does not stop closing. The interrupt status is restored below.
    boolean interrupted = Thread.interrupted();
    try {
      long deadline = System.nanoTime() + timeout.toNanos();
      if (!state.isClosed() && !drain(timeout, awaitHandlers)) {
        cutShort = true;
      }
      long nanos = Math.max(MIN_CLOSE_NANOS, deadline - System.nanoTime());
      if (state.setClosed()) {
        inTurn(deadline, () -> closeChannel(Duration.ofNanos(nanos)));
      } else {
        boolean unused = closed.await(nanos, TimeUnit.NANOSECONDS);
      }
    } catch (InterruptedException e) {
      interrupted = true;
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private void closeChannel(Duration timeout) {
    long deadline = System.nanoTime() + timeout.toNanos();
    ConsumerChannel last = state.channel();
    if (last != null && (!last.isLost() || last == givenUp)) {
      last.markLost();
      last.link().close(timeout);
    }
    opener.endSession(timeLeft(deadline));
    state.runLocked(cleanup::forgetAll);
    state.wake();
    onClosed.run();
    if (handlersGivenUp) {
      handlers.abandon();
    }
    closed.countDown();
  }
}
