package io.floatvalve.internal.publish.message;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.internal.memory.PublisherMemory;
import io.floatvalve.internal.util.CallbackThread;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.MessageBytes;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One message on its way from the call of {@code publish} to its outcome, with its deadline and
 * timestamps. To save allocations, this object is also the future that {@code publishAsync}
 * returns, and the node of the lists in which it waits.
 *
 * <p>The outcome is set first, under the publisher's lock. The future is completed afterwards,
 * because that runs callbacks of the application. The application may complete or cancel the future
 * itself. The message is sent nevertheless, and its outcome is counted. {@code get} and {@code
 * join} tell the publisher that a thread waits, so that the message is not held back for a batch
 * (see {@code OutcomeWaiters}).
 *
 * <p>The publisher's lock guards all fields except {@code outcome} and {@code next}. The lock of
 * the list that contains this object guards {@code next}.
 */
public final class PendingPublish extends CompletableFuture<PublishOutcome>
    implements HandlerPublishes.Buffered {
  /**
   * The application can complete the future with methods that do not call {@link #wakeWaiter}, such
   * as {@code completeAsync}. So a waiting thread also checks the future regularly. The caller of
   * {@code publish} gets no future, so thousands of them can sleep undisturbed.
   */
  private static final long LONGEST_PARK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  public static final int NO_PARTITION = -1;

  /** What a message needs of its publisher. All its messages share one such object. */
  public record Owner(
      String name,
      long timeoutNanos,
      LongSupplier progressNanos,
      PublisherMemory memory,
      CallbackQueue callbacks,
      Waits waits) {}

  private @Nullable Message message; // until its confirm, because the future can live much longer
  final int payloadBytes; // for the limits on size and rate
  final int bytes; // with the headers, for the limits on memory

  /** The intended publish time. Latencies are measured from it. */
  final long intendedNanos;

  final long calledNanos;
  final long calledMillis; // since 1970, and only for a message with deliverAfter
  long deadlineNanos;

  final Owner owner;
  long queuedNanos;
  long sentNanos;
  long decidedNanos;
  int partition = NO_PARTITION;
  boolean timeoutRestarts; // whenever an earlier message is confirmed; see PublishTimeouts
  boolean hidden; // the application never sees this future, so it needs no dispatcher
  boolean sharesPayload; // see PublisherMemory.tryShare
  boolean keepsJvmAlive; // see JvmKeepAlive
  boolean callerWaits; // it comes from the blocking `publish` or `request`
  boolean byHandler; // it was published on the thread of a handler
  boolean inBacklog; // see CallbackQueue, whose lock guards it
  boolean awaited; // whether a thread waits or has waited for the outcome
  volatile @Nullable Waiter waiter; // changed under the lock
  boolean waiterCompletes; // the waiting thread must complete the future; written before `outcome`
  PublishOutcome.@Nullable Returned returned;
  @Nullable FailedAttempts failedAttempts;
  private volatile @Nullable PublishOutcome outcome;
  private volatile boolean callbacksDone;
  volatile boolean excludedFromFlush; // a callback of this future calls flush, close or exit
  @Nullable PendingPublish next;
  HandlerPublishes.@Nullable Share ofHandler; // until its outcome
  HandlerPublishes.@Nullable OrderedInput orderedInput; // the same; see OutcomeDecider

  public PendingPublish(Message message, long intendedNanos, long calledNanos, Owner owner) {
    this.message = message;
    this.payloadBytes = message.payload().length;
    this.bytes = MessageBytes.of(message);
    this.intendedNanos = intendedNanos;
    this.calledNanos = calledNanos;
    this.calledMillis = message.deliverAfter() == null ? 0 : System.currentTimeMillis();
    this.deadlineNanos = calledNanos + owner.timeoutNanos();
    this.queuedNanos = calledNanos;
    this.owner = owner;
  }

  /** Must not be called after the confirm. */
  public Message message() {
    return Objects.requireNonNull(message, "already confirmed");
  }

  /** Returns how much of its timeout a message has left that is not sent yet. */
  public long nanosLeft(long now) {
    restartTimeoutAt(owner.progressNanos().getAsLong());
    return deadlineNanos - now;
  }

  /** Does nothing if the timeout of this message is a deadline, or has begun after that time. */
  public void restartTimeoutAt(long nanos) {
    if (timeoutRestarts) {
      deadlineNanos += Math.max(0, nanos + owner.timeoutNanos() - deadlineNanos);
    }
  }

  public boolean isSentAlone() {
    return failedAttempts != null && failedAttempts.mustBeSentAlone;
  }

  /** Returns the outcome of a sent message whose confirm will not come in time. */
  public PublishOutcome outcomeWithoutConfirm(PublishOutcome.Reason reason, String detail) {
    // The outcome of a returned message is known without a confirm.
    return returned == null ? new PublishOutcome.Unknown(message(), reason, detail) : returned;
  }

  public void setOutcome(PublishOutcome newOutcome) {
    if (outcome != null) {
      throw new IllegalStateException(
          "cannot change the outcome from " + outcome + " to " + newOutcome);
    }
    outcome = newOutcome;
    if (sharesPayload) {
      owner.memory().release(message().payload());
    }
    if (isConfirmed()) {
      message = null;
      failedAttempts = null;
    }
    orderedInput = null;
    if (ofHandler != null) {
      ofHandler.ended(newOutcome, null);
      ofHandler = null;
    }
  }

  /**
   * Tells a handler's call the outcome as soon as it is decided, and not in a callback. Returns
   * false if another call is told already, because an interceptor has returned this future twice.
   */
  public boolean reportTo(HandlerPublishes.Share share) {
    if (decided()) {
      share.ended(outcome, null);
    } else if (ofHandler == null) {
      ofHandler = share;
    } else {
      return false;
    }
    return true;
  }

  @Override
  public void sendWithoutDelay() {
    if (!decided()) {
      owner.waits().aboutToWait(this, null);
    }
  }

  public boolean isConfirmed() {
    return outcome instanceof PublishOutcome.Confirmed;
  }

  public boolean decided() {
    return outcome != null;
  }

  /** Completes the future with the outcome, and runs its callbacks. */
  public void completeWithOutcome() {
    complete(Objects.requireNonNull(outcome, "not decided"));
    callbacksDone = true;
  }

  /**
   * Returns true if the callbacks of this future have run, or if {@code flush} must not wait for
   * them.
   */
  public boolean callbacksDone() {
    return callbacksDone || excludedFromFlush;
  }

  /*
   * When a thread begins to wait for the outcome, the publisher is notified, so that the message
   * does not stay in the client library's buffer.
   *
   * A callback that waits for another publish blocks a dispatcher thread. If callbacks block all
   * dispatcher threads, no thread is left to complete futures. So a dispatcher thread that waits
   * for an outcome completes the future itself.
   *
   * Of all other threads, the first one that waits for the outcome is the `waiter`. If the future
   * has no callbacks, the waiter completes it instead of a dispatcher thread. This saves a thread
   * switch. If another thread reads the future earlier, that thread completes it.
   */

  /** The steps of a waiting thread that take the publisher's lock. */
  public interface Waits {
    /**
     * Must be called before a thread waits for an outcome.
     *
     * @param waiter the thread to wake when the outcome is decided; null for a dispatcher thread
     */
    void aboutToWait(PendingPublish pending, @Nullable Waiter waiter);

    /**
     * Must be called when a thread stops waiting for an outcome. If the outcome was decided
     * meanwhile, the thread must still complete {@code pending}.
     */
    void stoppedWaiting(PendingPublish pending);

    /** Makes a dispatcher thread complete the future instead of the waiting thread. */
    void completeOnDispatcher(PendingPublish pending);

    /**
     * Waits until an outcome is decided, its future is complete, or the timeout expires. Returns
     * false if interrupted.
     */
    boolean awaitDecision(PendingPublish pending, long nanos);
  }

  /** A thread that waits for an outcome. */
  public static final class Waiter {
    private final Thread thread = Thread.currentThread();
    private @Nullable Waiter next; // in the list of threads to wake

    public @Nullable Waiter next() {
      return next;
    }

    public void setNext(@Nullable Waiter waiter) {
      next = waiter;
    }

    public void wake() {
      if (thread != Thread.currentThread()) {
        LockSupport.unpark(thread);
      }
    }
  }

  @Override
  public boolean isDone() {
    return super.isDone() || completeUnlessDispatched();
  }

  @Override
  public PublishOutcome getNow(PublishOutcome ifAbsent) {
    completeUnlessDispatched();
    return super.getNow(ifAbsent);
  }

  @Override
  public PublishOutcome join() {
    if (!isDone()) {
      boolean interrupted = Thread.interrupted();
      while (!awaitAndComplete(Long.MAX_VALUE)) {
        interrupted |= Thread.interrupted();
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
    return super.join();
  }

  @Override
  public PublishOutcome get() throws InterruptedException, ExecutionException {
    if (!isDone() && !awaitAndComplete(Long.MAX_VALUE)) {
      throw new InterruptedException();
    }
    return super.get();
  }

  @Override
  public PublishOutcome get(long timeout, TimeUnit unit)
      throws InterruptedException, ExecutionException, TimeoutException {
    long nanos = unit.toNanos(timeout);
    if (!isDone()) {
      long start = System.nanoTime();
      if (!awaitAndComplete(nanos)) {
        throw new InterruptedException();
      }
      nanos = Math.max(0, nanos - (System.nanoTime() - start));
    }
    return super.get(nanos, TimeUnit.NANOSECONDS);
  }

  /**
   * Waits until the future is complete, or until a {@link System#nanoTime}. Unlike {@code get}, it
   * takes no callback away from the thread that completes the future. Such a callback would run
   * beside the next one, and could keep the caller beyond its deadline.
   */
  public void awaitCompletion(long deadline) throws InterruptedException {
    if (!isDone() && !awaitAndComplete(Math.max(0, deadline - System.nanoTime()))) {
      throw new InterruptedException();
    }
    if (!isDone() && deadline - System.nanoTime() > 0) {
      CountDownLatch done = new CountDownLatch(1);
      var unused = whenComplete((value, failure) -> done.countDown());
      boolean unusedToo = done.await(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
    }
  }

  @Override
  public boolean complete(PublishOutcome value) {
    boolean completed = super.complete(value);
    wakeWaiter();
    return completed;
  }

  @Override
  public boolean completeExceptionally(Throwable e) {
    boolean completed = super.completeExceptionally(e);
    wakeWaiter();
    return completed;
  }

  @Override
  public boolean cancel(boolean mayInterruptIfRunning) {
    boolean cancelled = super.cancel(mayInterruptIfRunning);
    wakeWaiter();
    return cancelled;
  }

  private void wakeWaiter() {
    Waiter waits = waiter;
    if (waits != null) {
      waits.wake();
    }
  }

  /**
   * Completes the future if its outcome is decided, and if the dispatcher does not complete it.
   * Returns whether this call has completed the future.
   */
  private boolean completeUnlessDispatched() {
    if (!decided() || !waiterCompletes) {
      return false;
    }
    if (getNumberOfDependents() == 0) {
      completeWithOutcome();
      return true;
    }
    owner.waits().completeOnDispatcher(this);
    return false;
  }

  /**
   * Waits until the outcome is decided, another thread completes the future, or the timeout
   * expires. Then completes the future if no other thread does.
   *
   * @return false if interrupted
   */
  private boolean awaitAndComplete(long nanos) {
    if (Thread.currentThread() instanceof CallbackThread) {
      owner.waits().aboutToWait(this, null);
      if (!owner.waits().awaitDecision(this, nanos)) {
        return false;
      }
      if (decided()) {
        completeWithOutcome();
      }
      return true;
    }
    Waiter self = new Waiter();
    owner.waits().aboutToWait(this, self);
    boolean notInterrupted = waiter != self || parkUntilDecided(nanos);
    if (!completeUnlessDispatched() && callerWaits && decided() && getNumberOfDependents() == 0) {
      completeWithOutcome(); // the confirm has arrived before this thread began to wait
    }
    return notInterrupted;
  }

  /** Waits for the outcome. Returns false if interrupted. */
  private boolean parkUntilDecided(long nanos) {
    long start = System.nanoTime();
    long left = nanos;
    while (!decided() && !isDone() && left > 0) {
      if (callerWaits && nanos == Long.MAX_VALUE) {
        LockSupport.park(this); // the publish timeout ends this wait
      } else {
        LockSupport.parkNanos(this, Math.min(left, LONGEST_PARK_NANOS));
      }
      if (Thread.interrupted()) {
        owner.waits().stoppedWaiting(this);
        return false;
      }
      left = nanos - (System.nanoTime() - start);
    }
    if (!decided()) {
      owner.waits().stoppedWaiting(this);
    }
    return true;
  }

  public int payloadBytes() {
    return payloadBytes;
  }

  public int bytes() {
    return bytes;
  }

  public long intendedNanos() {
    return intendedNanos;
  }

  public long calledNanos() {
    return calledNanos;
  }

  public long calledMillis() {
    return calledMillis;
  }

  public long deadlineNanos() {
    return deadlineNanos;
  }

  public void setDeadlineNanos(long value) {
    deadlineNanos = value;
  }

  public Owner owner() {
    return owner;
  }

  public long queuedNanos() {
    return queuedNanos;
  }

  public void setQueuedNanos(long value) {
    queuedNanos = value;
  }

  public long sentNanos() {
    return sentNanos;
  }

  public void setSentNanos(long value) {
    sentNanos = value;
  }

  public void setDecidedNanos(long value) {
    decidedNanos = value;
  }

  public int partition() {
    return partition;
  }

  public void setPartition(int value) {
    partition = value;
  }

  public boolean timeoutRestarts() {
    return timeoutRestarts;
  }

  public void setTimeoutRestarts(boolean value) {
    timeoutRestarts = value;
  }

  public boolean hidden() {
    return hidden;
  }

  public void setHidden(boolean value) {
    hidden = value;
  }

  public boolean sharesPayload() {
    return sharesPayload;
  }

  public void setSharesPayload(boolean value) {
    sharesPayload = value;
  }

  public boolean keepsJvmAlive() {
    return keepsJvmAlive;
  }

  public void setKeepsJvmAlive(boolean value) {
    keepsJvmAlive = value;
  }

  public boolean callerWaits() {
    return callerWaits;
  }

  public void setCallerWaits(boolean value) {
    callerWaits = value;
  }

  public void setByHandler(boolean value) {
    byHandler = value;
  }

  public boolean awaited() {
    return awaited;
  }

  public void setAwaited(boolean value) {
    awaited = value;
  }

  public @Nullable Waiter waiter() {
    return waiter;
  }

  public void setWaiter(@Nullable Waiter value) {
    waiter = value;
  }

  public boolean waiterCompletes() {
    return waiterCompletes;
  }

  public void setWaiterCompletes(boolean value) {
    waiterCompletes = value;
  }

  public PublishOutcome.@Nullable Returned returned() {
    return returned;
  }

  public void setReturned(PublishOutcome.@Nullable Returned value) {
    returned = value;
  }

  public @Nullable FailedAttempts failedAttempts() {
    return failedAttempts;
  }

  public void setFailedAttempts(@Nullable FailedAttempts value) {
    failedAttempts = value;
  }

  public boolean excludedFromFlush() {
    return excludedFromFlush;
  }

  public void setExcludedFromFlush(boolean value) {
    excludedFromFlush = value;
  }

  public void setNext(@Nullable PendingPublish value) {
    next = value;
  }

  public void setOfHandler(HandlerPublishes.@Nullable Share value) {
    ofHandler = value;
  }

  public HandlerPublishes.@Nullable OrderedInput orderedInput() {
    return orderedInput;
  }

  public void setOrderedInput(HandlerPublishes.@Nullable OrderedInput value) {
    orderedInput = value;
  }
}
