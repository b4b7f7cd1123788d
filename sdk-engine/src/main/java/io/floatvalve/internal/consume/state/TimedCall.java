package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.spi.Ordering;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.ThreadNames;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * One call of the handler in a consumer with a {@code handlerTimeout}. When the time is up, the
 * attempt fails with a {@link TimeoutException}, and the handler's thread is interrupted. If the
 * handler still runs a second later, it counts as not ending. Unless the consumer is ordered, its
 * messages can then be retried without waiting for it, if {@code HandlerTimeout} allows that.
 *
 * <p>A batch can need several calls of the handler. Each of them is called a part, and gets the
 * whole timeout. If a part with several messages times out, they normally use no attempt. They are
 * handled one by one the next time, which shows the slow one.
 *
 * <p>The lock of this object makes sure that the interrupt and the failure hit the part that has
 * timed out, and not the next one. It is taken before the consumer's lock.
 */
public final class TimedCall implements HandlerPublishes.Clock {
  /** How long a handler may take to react to the interrupt. */
  private static final long GRACE_NANOS = 1_000_000_000L;

  private enum State {
    RUNNING,
    SUSPENDED,
    TIMED_OUT,
    NOT_ENDING
  }

  /** Completes when the consumer need not wait for the stage of a non-blocking handler. */
  private final CompletableFuture<@Nullable Void> done = new CompletableFuture<>();

  private final InboundDelivery.Settler settler;
  private final Duration limit;
  private final List<InboundDelivery> messages;
  private volatile State state = State.RUNNING;
  private volatile long sinceNanos = System.nanoTime();

  // Guarded by the lock of this object.
  private final Set<InboundDelivery> handled = new HashSet<>(0);
  private List<InboundDelivery> part;
  private @Nullable Thread worker = Thread.currentThread();
  private @Nullable Thread thread = Thread.currentThread();
  private long usedNanos; // before the clock was stopped
  private boolean ended;
  private int awaitedConfirms; // each part of a batch can have some

  public TimedCall(
      InboundDelivery.Settler settler, Duration limit, List<InboundDelivery> messages) {
    this.settler = settler;
    this.limit = limit;
    this.messages = messages;
    this.part = messages;
  }

  public CompletableFuture<@Nullable Void> done() {
    return done;
  }

  public synchronized void beginPart(List<InboundDelivery> ofPart) {
    restart(ofPart, Thread.currentThread());
  }

  /** Stops the clock while the call waits for its turn, or for confirms. */
  @Override
  public synchronized void suspend() {
    if (state == State.RUNNING) {
      state = State.SUSPENDED;
      usedNanos = System.nanoTime() - sinceNanos;
    }
  }

  /** Starts the clock again after {@link #suspend}, for the rest of the same part. */
  @Override
  public synchronized void resume() {
    if (state == State.SUSPENDED) {
      sinceNanos = System.nanoTime() - usedNanos;
      state = State.RUNNING;
    }
  }

  /** Stops the clock of a call that has left its thread, until {@link #confirmsArrived}. */
  public synchronized void confirmsAwaited() {
    awaitedConfirms++;
  }

  public synchronized void confirmsArrived() {
    if (--awaitedConfirms == 0 && worker == null && state == State.RUNNING) {
      sinceNanos = System.nanoTime();
    }
  }

  public synchronized void endPart() {
    restart(messages, worker);
    boolean unused = Thread.interrupted(); // the next part must not be interrupted
  }

  /** Must be called when the handler and the interceptors have succeeded for a message. */
  public synchronized void finished(InboundDelivery d) {
    handled.add(d);
  }

  private synchronized void restart(List<InboundDelivery> next, @Nullable Thread runner) {
    part = next;
    thread = runner;
    sinceNanos = System.nanoTime();
    state = State.RUNNING;
  }

  /** Must be called when the handler has returned a stage that completes later. */
  public synchronized void leaveThread() {
    thread = Thread.currentThread().equals(thread) ? null : thread;
    worker = null;
    state = state == State.NOT_ENDING ? State.TIMED_OUT : state; // only the stage is left
  }

  public synchronized void end() {
    ended = true;
  }

  /** Returns whether {@link #expire} has something to do. */
  public boolean isDue(long now) {
    return (state == State.RUNNING || state == State.TIMED_OUT)
        && now - sinceNanos >= (state == State.RUNNING ? limit.toNanos() : GRACE_NANOS);
  }

  public boolean isNotEnding() {
    return state == State.NOT_ENDING;
  }

  /**
   * Takes the next step against a slow call. Returns whether it has turned out not to end.
   *
   * @param mayRetryBeside whether its messages may be tried again while its thread still runs
   */
  public boolean expire(boolean mayRetryBeside) {
    TimeoutException timeout =
        new TimeoutException("the handler did not end within " + TimeText.of(limit));
    FailureDecision failure =
        settler.settings().exceptions().apply(FailureDecision.failed(timeout));
    boolean ordered = settler.settings().ordering() != Ordering.NONE;
    boolean onlyStage;
    synchronized (this) {
      if (ended || !isDue(System.nanoTime())) {
        return false;
      }
      if (awaitedConfirms > 0 && worker == null && state == State.RUNNING) {
        sinceNanos = System.nanoTime();
        return false;
      }
      if (state == State.RUNNING && part.stream().anyMatch(InboundDelivery::isBeingSettled)) {
        return false; // its confirms decide first, or an acknowledged message would be repeated
      }
      onlyStage = thread == null;
      if (state == State.RUNNING) {
        timeOut(timeout, failure);
      } else {
        giveUp(ordered || !mayRetryBeside);
      }
    }
    if (!ordered && onlyStage) {
      done.complete(null);
    } else if (!ordered && mayRetryBeside && isNotEnding()) {
      settler.abandon(messages);
    }
    return isNotEnding() && !done.isDone();
  }

  /** Single calls show which message of a batch is slow, so that the others use no attempt. */
  private synchronized void timeOut(TimeoutException timeout, FailureDecision failure) {
    if (thread != null) {
      timeout.setStackTrace(thread.getStackTrace());
    }
    List<InboundDelivery> open = part.stream().filter(d -> !handled.contains(d)).toList();
    for (InboundDelivery d : open) {
      boolean counts = open.size() == 1 || (thread == null && d.needsOwnCall);
      d.timedOut = true;
      d.needsOwnCall = true;
      boolean unused =
          d.tryDecide() && settler.decide(d, counts ? failure : FailureDecision.POSTPONED);
    }
    state = State.TIMED_OUT;
    sinceNanos = System.nanoTime();
    if (thread != null) {
      thread.interrupt();
    }
  }

  private synchronized void giveUp(boolean keepsMessages) {
    state = State.NOT_ENDING;
    for (InboundDelivery d : keepsMessages ? List.<InboundDelivery>of() : messages) {
      boolean unused = handled.contains(d) ? d.settle(null) : d.decide(FailureDecision.POSTPONED);
    }
  }

  /** Names the message and what it waits for. */
  public synchronized String describe() {
    return part.get(0).describe()
        + (thread == null
            ? ", whose CompletionStage is not complete"
            : ", in thread " + ThreadNames.of(thread));
  }
}
