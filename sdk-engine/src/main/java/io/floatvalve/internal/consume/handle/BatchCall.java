package io.floatvalve.internal.consume.handle;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.consume.state.SplitBatch;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Handles one batch of messages: it decodes each message, passes it through the interceptors, and
 * then calls the {@link BatchHandler} once for all of them. Interceptors work on single messages,
 * so this class collects the messages whose interceptors have called {@code next}. If an
 * interceptor blocks until {@code next} has a result, another thread calls the handler, to prevent
 * a deadlock.
 *
 * <p>If the handler throws, it is not known which message has caused that. So the handler is called
 * again for each message alone, and only those that fail again are retried. For example, a batch of
 * 100 with one bad message takes 101 calls, and 99 messages are acknowledged. Each of these calls
 * waits for the rate limits: see {@link SingleCallTurns}.
 *
 * <p>If the exception matches {@code backOffOn}, single calls would add load to a service that is
 * already in trouble. They are then made only if a message of the batch has had such a failure
 * before, and the handler has not called {@code retryAfter}. They stop after three such failures in
 * a row. A batch that contains a message which has timed out before is handled in single calls from
 * the start.
 *
 * <p>With {@code orderedBy}, the later messages of a failed message's key are postponed without
 * using an attempt, so that they do not overtake it.
 *
 * <p>In an unordered consumer, a call leaves its thread to wait for the confirms of what it has
 * published. If those of a whole batch fail, its messages come again later, for the single calls.
 *
 * <p>Halving the batch would take fewer calls, but would repeat the good messages more often.
 */
public final class BatchCall<T> {
  private static final int MAX_OUTAGE_FAILURES = 3;

  /** {@code result} is the stage of {@code next}. */
  private record Member<T>(
      InboundDelivery received,
      DecodedDelivery<T> decoded,
      CompletableFuture<@Nullable Void> result) {}

  private final HandlerChain<T> chain;
  private final BatchHandler<T> handler;
  private final Executor threads;
  private final SingleCallTurns turns;
  private final Thread worker = Thread.currentThread();
  private final @Nullable Executor shortlyLater; // null without interceptors
  private volatile boolean
      afterNext; // whether the worker is in an interceptor that has called `next`

  // Guarded by the lock of this object, because an interceptor may continue on another thread.
  private List<Member<T>> gathered = new ArrayList<>();
  private boolean intercepting = true;
  private boolean handling; // whether a thread is passing `gathered` to the handler

  /** Keys whose further messages must wait, because an earlier one is not handled yet. */
  private final Set<KeyOrder.Key> stoppedKeys = Collections.synchronizedSet(new HashSet<>());

  private BatchCall(
      HandlerChain<T> chain,
      BatchHandler<T> handler,
      Executor threads,
      SingleCallTurns turns,
      @Nullable Executor shortlyLater) {
    this.threads = threads;
    this.turns = turns;
    this.shortlyLater = shortlyLater;
    this.chain = chain;
    this.handler = handler;
  }

  /** Returns a handler that makes one such call for each batch. */
  public static <T> DeliveryHandler forEachBatch(
      HandlerChain<T> chain,
      BatchHandler<T> handler,
      Executor threads,
      SingleCallTurns turns,
      Executor shortlyLater) {
    Executor watcher = chain.hasInterceptor() ? shortlyLater : null;
    return messages -> new BatchCall<>(chain, handler, threads, turns, watcher).run(messages);
  }

  /**
   * Returns a stage that completes when each message is handled, or has its {@link
   * FailureDecision}.
   */
  private CompletionStage<?> run(List<InboundDelivery> messages) {
    List<CompletableFuture<?>> open = new ArrayList<>(messages.size());
    watchInterceptors();
    for (InboundDelivery each : messages) {
      TimedCall timed = each.call();
      if (timed != null) {
        timed.beginPart(List.of(each));
      }
      DecodedDelivery<T> decoded = new DecodedDelivery<>(each);
      if (decodeInOrder(decoded, stoppedKeys)) {
        open.add(intercept(new Member<>(each, decoded, new CompletableFuture<>())));
      }
      if (timed != null) {
        timed.endPart();
      }
    }
    synchronized (this) {
      intercepting = false;
    }
    handleGathered();
    open.removeIf(CompletableFuture::isDone);
    return open.isEmpty()
        ? DeliveryHandler.DONE
        : CompletableFuture.allOf(open.toArray(CompletableFuture<?>[]::new));
  }

  /**
   * An interceptor may wait for the result of {@code next}. Another thread then calls the handler.
   */
  private synchronized void watchInterceptors() {
    if (shortlyLater == null || !intercepting) {
      return;
    }
    shortlyLater.execute(
        () -> {
          Thread.State state = worker.getState();
          if (afterNext && (state == Thread.State.WAITING || state == Thread.State.TIMED_WAITING)) {
            Thread.currentThread().setContextClassLoader(worker.getContextClassLoader());
            handleGathered();
          }
          watchInterceptors();
        });
  }

  private boolean decodeInOrder(DecodedDelivery<T> delivery, Set<KeyOrder.Key> stopped) {
    InboundDelivery d = delivery.inbound;
    if (stopped.contains(d.key())) {
      d.decide(FailureDecision.POSTPONED);
      return false;
    }
    boolean decoded = delivery.decode(chain.decoder);
    if (!decoded) {
      stop(d, stopped);
    }
    return decoded;
  }

  private static void stop(InboundDelivery d, Set<KeyOrder.Key> stopped) {
    if (d.key() != null) {
      stopped.add(d.key());
    }
  }

  private CompletableFuture<?> intercept(Member<T> member) {
    CompletionStage<?> stage;
    try {
      stage = chain.intercept(member.decoded, () -> gather(member), /* waits= */ false);
    } catch (Throwable e) { // the code of the application can throw anything
      stage = CompletableFuture.failedFuture(e);
    }
    afterNext = false;
    CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    var unused =
        stage.handle(
            (value, failure) -> {
              if (failure != null) {
                stop(member.received, stoppedKeys);
                if (!(failure instanceof NotHandled
                    || (failure instanceof CompletionException
                        && failure.getCause() instanceof NotHandled))) {
                  member.received.fail(failure);
                }
              } else if (member.received.call() != null) {
                member.received.call().finished(member.received);
              }
              return done.complete(null);
            });
    if (member.received.comesAgain() || (!done.isDone() && !isGathered(member))) {
      stop(member.received, stoppedKeys);
    }
    return done;
  }

  private synchronized boolean isGathered(Member<T> member) {
    return gathered.lastIndexOf(member) >= 0;
  }

  private CompletionStage<?> gather(Member<T> first) {
    // An interceptor may call `next` again after a failure.
    Member<T> member =
        first.result.isDone()
            ? new Member<>(first.received, first.decoded, new CompletableFuture<>())
            : first;
    boolean late;
    synchronized (this) {
      gathered.add(member);
      late = !intercepting;
      afterNext = true;
    }
    if (late) {
      handleGathered();
    }
    return member.result;
  }

  private void handleGathered() {
    synchronized (this) {
      if (handling) {
        return;
      }
      handling = true;
    }
    while (true) {
      List<Member<T>> batch;
      synchronized (this) {
        if (gathered.isEmpty()) {
          handling = false;
          return;
        }
        batch = gathered;
        gathered = new ArrayList<>();
      }
      if (batch.stream().anyMatch(each -> each.received.needsOwnCall())) {
        handleOneByOne(batch, /* again= */ false);
      } else if (!handleTogether(batch)) {
        handleOneByOne(batch, /* again= */ true);
      }
    }
  }

  /** Returns false if single calls must show which message has failed. */
  private boolean handleTogether(List<Member<T>> batch) {
    CompletionStage<?> confirms;
    try {
      confirms = call(batch);
    } catch (Throwable e) { // the code of the application can throw anything
      return endTogether(batch, e);
    }
    var unused =
        confirms.handle(
            (value, failure) -> {
              if (!endTogether(batch, failure)) {
                batch.forEach(BatchCall::postponeForOwnCall);
              }
              return null;
            });
    return true;
  }

  /** Lets the message come again in a call of its own, without using an attempt. */
  private static void postponeForOwnCall(Member<?> member) {
    member.received.requireOwnCall();
    boolean postponed = member.received.decide(FailureDecision.POSTPONED);
    Stages.complete(member.result, postponed ? new NotHandled() : null);
  }

  /** Returns false, and does nothing, if single calls must show which message has failed. */
  private boolean endTogether(List<Member<T>> batch, @Nullable Throwable failure) {
    if (failure != null && batch.size() > 1 && !failsAsAWhole(batch, failure)) {
      return false;
    }
    for (Member<T> each : batch) {
      each.received.endedInCallOf(batch.size());
      // From its second outage failure on, a message is called alone, so that maxOutage can begin.
      if (failure != null
          && batch.size() > 1
          && each.received.settings().hasLastAttempt()
          && each.received.outage().hasFailed()) {
        each.received.requireOwnCall();
      }
      Stages.complete(each.result, failure);
    }
    return true;
  }

  /**
   * Each message is decoded again, because the failed call may have changed its value.
   *
   * @param again whether the messages have used their turns in the rate limits for a failed call
   */
  private void handleOneByOne(List<Member<T>> batch, boolean again) {
    SplitBatch split = new SplitBatch();
    if (batch.size() > 1) {
      batch.forEach(each -> each.received.splitBatch(split));
    }
    Set<KeyOrder.Key> stopped = new HashSet<>();
    int failedInARow = 0;
    for (Member<T> each : batch) {
      InboundDelivery d = each.received;
      Throwable failure = null;
      boolean needsTurn = again && d.isUndecided() && !stopped.contains(d.key());
      boolean mustWait =
          failedInARow >= MAX_OUTAGE_FAILURES || (needsTurn && !turns.await(d, split));
      if (mustWait && d.decide(FailureDecision.POSTPONED)) {
        failure = new NotHandled();
      } else if (d.isUndecided()) {
        try {
          if (!decodeInOrder(each.decoded, stopped)) {
            throw new NotHandled();
          }
          CompletionStage<?> confirms = call(List.of(each));
          if (confirms != DeliveryHandler.DONE) {
            var unused = confirms.handle((value, problem) -> Stages.complete(each.result, problem));
            failedInARow = 0;
            continue;
          }
        } catch (Throwable e) { // the code of the application can throw anything
          failure = e;
        }
        int weight = hasRequestedDelay(each) ? MAX_OUTAGE_FAILURES : 1;
        failedInARow =
            d.result() == Result.OUTAGE_FAILURE || backsOff(each, failure)
                ? failedInARow + weight
                : 0;
      }
      if (failure != null || d.comesAgain()) {
        stop(d, stopped);
      }
      Stages.complete(each.result, failure);
    }
  }

  /**
   * Single calls add load. So they are made only if a message has had an outage failure before, and
   * may be its cause, and if the dependency has not asked for a pause.
   */
  private boolean failsAsAWhole(List<Member<T>> batch, Throwable failure) {
    return backsOff(batch.get(0), failure)
        && (batch.stream().allMatch(each -> !each.received.outage().hasFailed())
            || batch.stream().anyMatch(BatchCall::hasRequestedDelay));
  }

  private boolean backsOff(Member<T> member, @Nullable Throwable failure) {
    return member.received.settings().exceptions().backsOff(failure);
  }

  private static boolean hasRequestedDelay(Member<?> member) {
    FailureDecision made = member.received.decision();
    return made != null && made.hasRequestedDelay();
  }

  /**
   * Calls the handler once, with the whole {@code handlerTimeout}. In an ordered consumer, a
   * missing confirm is thrown too.
   */
  private CompletionStage<?> call(List<Member<T>> batch) throws Exception {
    List<InboundDelivery> messages = batch.stream().map(Member::received).toList();
    TimedCall timed = messages.get(0).call();
    if (timed != null) {
      timed.beginPart(messages);
    }
    try {
      HandlerCall call = new HandlerCall(messages, threads);
      CompletionStage<?> confirms =
          call.runBlocking(
              () ->
                  handler.handle(
                      batch.stream()
                          .<Delivery<T>>map(each -> each.decoded.forHandler(call))
                          .toList()));
      if (call.isOrdered()) {
        Stages.throwIfFailed(confirms);
      }
      return confirms;
    } finally {
      if (timed != null) {
        timed.endPart();
      }
      boolean unused = Thread.interrupted(); // the next call must not be interrupted
    }
  }

  /** Ends the stage of the interceptors for a message that the handler did not receive again. */
  private static final class NotHandled extends Exception {
    private static final long serialVersionUID = 1;

    NotHandled() {
      super("the batch failed, and the message is handled later", null, false, false);
    }
  }
}
