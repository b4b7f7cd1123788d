package io.floatvalve.internal.consume.state;

import io.floatvalve.Message;
import io.floatvalve.internal.consume.failure.CrashHistory;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.flow.BackOffRule;
import io.floatvalve.internal.flow.BackOffRule.Result;
import io.floatvalve.internal.flow.OutageHistory;
import io.floatvalve.internal.spi.AddedDeadLetters;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.util.HandlerPublishes;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to handle a received message. It holds the engine's state for that attempt, such as
 * its channel, its key and its {@link FailureDecision}. It applies the {@code ExceptionRules} to a
 * failure. If the message is a request, it has a {@link PendingOutput}. The application uses it
 * through a {@code DecodedDelivery}.
 *
 * <p>The application, the return of the handler, a timeout and a closing consumer can all try to
 * settle the message at the same time. Only the first of them succeeds: see {@link #tryDecide}. The
 * next attempt is another object, so a late call on this one cannot affect it.
 */
public final class InboundDelivery extends KeyOrder.KeyedEntry implements BackOffRule.Member {
  /** Executes what the application decides about a delivery. */
  public interface Settler {
    ConsumerSettings settings();

    boolean acknowledge(InboundDelivery d);

    boolean decide(InboundDelivery d, FailureDecision decision);

    void abandon(List<InboundDelivery> messages);

    void reportFailureOfSettledMessage(InboundDelivery d, Throwable failure);

    void reportLateCall(InboundDelivery d, String method);
  }

  private static final int OPEN = 0;
  private static final int CLAIMED = 1; // still undecided, but see `claim`
  private static final int DECIDED = 2;
  private static final int ACKNOWLEDGED_BY_RETURN = 3;
  private static final int KEPT_FOR_OUTPUT = 4;

  /** Limits the attempt count from a header, to prevent an integer overflow. */
  private static final int MAX_ATTEMPTS = 1_000_000_000;

  private static final VarHandle STATE;

  static {
    try {
      STATE = MethodHandles.lookup().findVarHandle(InboundDelivery.class, "state", int.class);
    } catch (ReflectiveOperationException e) {
      throw new ExceptionInInitializerError(e);
    }
  }

  private final Settler settler;
  private final ConsumerChannel channel;
  private final Received received;
  private final int size;
  private long receivedNanos; // written under the consumer's lock
  private boolean wasEarly; // written under the consumer's lock
  private final int localAttempts; // earlier attempts to handle this message that no header counts
  private final boolean isRetry; // also if the earlier calls have used no attempt

  @SuppressWarnings("unused") // accessed through STATE
  private volatile int state;

  private @Nullable String traceId; // set before the handler is called

  // Written by the thread of the handler.
  private volatile @Nullable PendingOutput output;
  private volatile @Nullable HandlerPublishes publishes;

  // Written by Redeliveries, under the consumer's lock.
  @Nullable List<InboundDelivery> redeliveries; // they wait until this one was handled
  boolean holdsBackRedeliveries = true;
  @Nullable Object fingerprint; // null until it is needed

  /** The exception of the key function. Written by OrderCheck, under the consumer's lock. */
  private @Nullable Throwable keyFailure;

  boolean inBatch; // written by OpenBatch, under the consumer's lock

  private OutageHistory outage; // written under the consumer's lock
  private boolean overdue; // written by SlowHandlers, under the consumer's lock
  private boolean sharedItsCall; // written by BatchAttempts
  private volatile @Nullable SplitBatch splitBatch; // written by BatchAttempts
  private boolean undecodable; // written by a handler that decodes the message itself

  private CrashHistory crashes = CrashHistory.NONE; // written by CrashGuard

  // Written by TimedCall.
  private @Nullable TimedCall call;
  volatile boolean timedOut;
  volatile boolean needsOwnCall; // its batch has timed out, or its publishes have failed

  /** Whether the engine has stopped waiting for its handler, which does not end. */
  private boolean abandoned; // written by DeliverySettler, under the consumer's lock

  // Written by DeliverySettler, and applied when the handler has returned.
  private UnsettledDeliveries.@Nullable Outcome outcome;
  private volatile @Nullable FailureDecision decision;

  public InboundDelivery(
      Settler settler,
      ConsumerChannel channel,
      Received received,
      int size,
      int localAttempts,
      OutageHistory outage,
      long now) {
    this.settler = settler;
    this.channel = channel;
    this.received = received;
    this.size = size;
    this.receivedNanos = now;
    this.localAttempts = localAttempts;
    this.outage = outage;
    this.isRetry = outage.hasFailed() || received.attempts() > 0;
  }

  /** Creates the delivery for the next attempt of the same message. Caller must hold the lock. */
  public InboundDelivery(InboundDelivery last, boolean attemptCounts) {
    this.settler = last.settler;
    this.channel = last.channel;
    this.received = last.received;
    PendingOutput failed = last.output;
    PendingOutput unsent = failed == null ? null : failed.forNextAttempt();
    this.output = unsent;
    // From its first failure on, a reply counts against the memory limit.
    this.size = last.size + (unsent != null && unsent.failures() == 1 ? unsent.size() : 0);
    this.receivedNanos = last.receivedNanos;
    this.localAttempts = last.localAttempts + (attemptCounts ? 1 : 0);
    this.outage = last.outage;
    this.isRetry = true;
    this.needsOwnCall = last.needsOwnCall;
    this.crashes = last.crashes.forNextAttempt();
    this.redeliveries = last.redeliveries;
    takeOverKey(last);
  }

  public ConsumerSettings settings() {
    return settler.settings();
  }

  public ConsumerChannel channel() {
    return channel;
  }

  public Received received() {
    return received;
  }

  public int size() {
    return size;
  }

  public long receivedNanos() {
    return receivedNanos;
  }

  /** A message that was early counts as arriving when it is due. Caller must hold the lock. */
  public void becomeDue(long now) {
    receivedNanos = now;
    wasEarly = true;
  }

  public boolean wasEarly() {
    return wasEarly;
  }

  public long arrivedNanos() {
    return wasEarly ? receivedNanos : received.arrivedNanos();
  }

  public int localAttempts() {
    return localAttempts;
  }

  public boolean isRetry() {
    return isRetry;
  }

  public @Nullable Throwable keyFailure() {
    return keyFailure;
  }

  /** {@code failure} is what the function of {@code orderedBy} has thrown, or null. */
  public void keyFunctionEnded(@Nullable Throwable failure) {
    keyFailure = failure;
  }

  public boolean isOverdue() {
    return overdue;
  }

  /** Records that {@code health()} has reported the call as too long. */
  public void markOverdue() {
    overdue = true;
  }

  /** Records that a handler which decodes the message itself could not do so. */
  public void markUndecodable() {
    undecodable = true;
  }

  /** Returns true once after {@link #markUndecodable}, so that the failure is counted once. */
  public boolean claimDecodingFailure() {
    boolean marked = undecodable;
    undecodable = false;
    return marked;
  }

  public CrashHistory crashes() {
    return crashes;
  }

  public void setCrashes(CrashHistory history) {
    crashes = history;
  }

  public @Nullable TimedCall call() {
    return call;
  }

  /** Must be called before the handler, if the consumer has a {@code handlerTimeout}. */
  public void joinTimedCall(TimedCall timed) {
    call = timed;
  }

  public boolean isAbandoned() {
    return abandoned;
  }

  /** Records that the consumer no longer waits for the handler, which does not end. */
  public void abandon() {
    abandoned = true;
  }

  public UnsettledDeliveries.@Nullable Outcome outcome() {
    return outcome;
  }

  /** Records the result of the acknowledgement that has followed the handler's return. */
  public void acknowledgementSent(UnsettledDeliveries.Outcome result) {
    outcome = result;
  }

  public @Nullable FailureDecision decision() {
    return decision;
  }

  /** Sets what happens to a decided message when its handler has returned. */
  public void setDecision(@Nullable FailureDecision made) {
    decision = made;
  }

  /** Records that a call with this many messages has decided the result of this one. */
  public void endedInCallOf(int messages) {
    sharedItsCall = messages > 1;
  }

  /** Records that each message of its batch gets a call of its own. */
  public void splitBatch(SplitBatch batch) {
    splitBatch = batch;
  }

  public boolean isInSplitBatch() {
    return splitBatch != null;
  }

  /** Returns how long the handler has had the message, without waits for a rate limit. */
  public long nanosInHandler(long now) {
    SplitBatch batch = splitBatch;
    return now - startedNanos() - (batch == null ? 0 : batch.waitedNanos(now));
  }

  /** Lets the message have a call of its own, if its next attempt waits in memory. */
  public void requireOwnCall() {
    needsOwnCall = true;
  }

  public boolean needsOwnCall() {
    return needsOwnCall;
  }

  /**
   * Returns true only for the first call. Only the caller that gets true may settle or requeue the
   * message.
   */
  public boolean tryDecide() {
    return tryDecideAs(DECIDED);
  }

  private boolean tryDecideAs(int decided) {
    for (int now = state; now <= CLAIMED; now = state) {
      if (STATE.compareAndSet(this, now, decided)) {
        return true;
      }
    }
    return false;
  }

  /**
   * Returns true only for the application's first decision, which may take effect later. Until
   * then, the engine can still decide otherwise, as when an interceptor fails.
   */
  public boolean claim() {
    return STATE.compareAndSet(this, OPEN, CLAIMED);
  }

  /** Must be called if the application's decision will not take effect. */
  public void dropClaim() {
    boolean unused = STATE.compareAndSet(this, CLAIMED, OPEN);
  }

  /**
   * Returns whether an {@code ack} or {@code discard} of the application has yet to take effect.
   */
  public boolean isBeingSettled() {
    return state == CLAIMED || (state == DECIDED && decision == null && stage() == Stage.HANDLING);
  }

  /** Like {@link #tryDecide}, for a message that is acknowledged because its handler has ended. */
  public boolean tryDecideByReturn() {
    return tryDecideAs(ACKNOWLEDGED_BY_RETURN);
  }

  /**
   * Like {@link #tryDecide}, but first waits for the confirm of a reply. An interceptor can settle
   * a request after its handler has replied. If that reply fails, it must still be sent again, so
   * this method keeps the request and returns false.
   */
  private boolean tryDecideAfterOutput() {
    PendingOutput sent = output;
    if (sent != null && isUndecided() && !sent.awaitConfirm()) {
      boolean unused = tryDecideAs(KEPT_FOR_OUTPUT);
    }
    return tryDecide();
  }

  /** Returns whether {@link #tryDecide} would return true. */
  public boolean isUndecided() {
    return state <= CLAIMED;
  }

  /** Returns whether the {@code handlerTimeout} has ended this attempt. */
  public boolean hasTimedOut() {
    return timedOut;
  }

  /** Returns whether it is decided that the handler may receive this message again. */
  public boolean comesAgain() {
    FailureDecision made = decision;
    return made != null && made.comesAgain();
  }

  /** Counts this attempt as failed, unless the message is settled already. */
  public void fail(Throwable failure) {
    Throwable cause = failure instanceof CompletionException ? failure.getCause() : null;
    Throwable original = cause == null ? failure : cause;
    if (timedOut || decide(FailureDecision.failed(original))) {
      return;
    }
    FailureDecision made = decision;
    if (made != null
        && made.hasRequestedDelay()
        && settler.settings().exceptions().backsOff(original)) {
      decision = FailureDecision.backOff(original, made.delay());
    } else {
      settler.reportFailureOfSettledMessage(this, original);
    }
  }

  @Override
  public Result result() {
    FailureDecision made = decision;
    if (made == null) {
      // A reply that is sent again says nothing about the handler's dependency.
      return abandoned || channel.isLost() || PendingOutput.hasFailed(output)
          ? Result.OTHER
          : Result.SUCCEEDED;
    }
    if (made.kind() != FailureDecision.Kind.BACK_OFF) {
      return Result.OTHER;
    }
    return sharedItsCall ? Result.BATCH_OUTAGE_FAILURE : Result.OUTAGE_FAILURE;
  }

  @Override
  public OutageHistory outage() {
    return outage;
  }

  @Override
  public void setOutage(OutageHistory history) {
    outage = history;
  }

  public Message message() {
    return received.message();
  }

  public String source() {
    String source = received.source();
    return source == null ? settler.settings().addresses().get(0).name() : source;
  }

  public int attempt() {
    return Math.max(0, Math.min(received.attempts(), MAX_ATTEMPTS)) + localAttempts + 1;
  }

  /** Returns whether {@code maxAttempts} applies. Added dead letters can depend on the message. */
  public boolean hasLastAttempt() {
    return settings().hasLastAttempt() || channel().copies(AddedDeadLetters.Scope.ALL, received);
  }

  public int maxAttempts() {
    return hasLastAttempt() ? settings().maxAttempts() : Integer.MAX_VALUE;
  }

  public boolean redelivered() {
    return outage.hasFailed()
        || needsOwnCall
        || localAttempts > 0
        || received.isRetryCopy()
        || received.redelivered();
  }

  /** Acknowledges the message, unless there is another decision for it. See {@link #decide}. */
  public boolean settle(@Nullable FailureDecision other) {
    return other != null ? decide(other) : tryDecideAfterOutput() && settler.acknowledge(this);
  }

  /** Returns false, as the result of a call of the application that did not settle the message. */
  public boolean hadNoEffect(String method) {
    if (state == ACKNOWLEDGED_BY_RETURN) {
      settler.reportLateCall(this, method);
    }
    return false;
  }

  /**
   * Retries, dead-letters or discards the message, as {@code decision} says. Returns false if the
   * message was already settled, or if its channel was lost.
   */
  public boolean decide(FailureDecision decision) {
    FailureDecision ruled = settler.settings().exceptions().apply(decision);
    return tryDecideAfterOutput() && settler.decide(this, ruled);
  }

  /** Returns what this attempt has sent, or the reply that an earlier one could not send. */
  public @Nullable PendingOutput output() {
    return output;
  }

  public void setOutput(@Nullable PendingOutput outbound) {
    output = outbound;
  }

  /** Returns whether the message is acknowledged only when the broker has its output. */
  public boolean awaitsOutput() {
    return output != null && (state == ACKNOWLEDGED_BY_RETURN || state == KEPT_FOR_OUTPUT);
  }

  /** Returns what the handler has published; null if nothing, or before it has returned. */
  public @Nullable HandlerPublishes publishes() {
    return publishes;
  }

  public void setPublishes(HandlerPublishes ofCall) {
    publishes = ofCall;
  }

  public void joinTrace(String traceId) {
    this.traceId = traceId;
  }

  /** Names the message and its trace, for the log. */
  public String describe() {
    String trace = traceId == null ? TraceHeader.traceId(received) : traceId;
    return received.describe() + (trace == null ? "" : ", trace_id=" + trace);
  }
}
