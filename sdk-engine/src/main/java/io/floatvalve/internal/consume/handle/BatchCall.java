package io.floatvalve.internal.consume.handle;

import io.floatvalve.BatchHandler;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.handle.BatchMember.NotHandled;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.TimedCall;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Takes one batch of messages through the decoder and the interceptors. Interceptors work on single
 * messages, so this class collects those whose interceptors have called {@code next}, and passes
 * them to {@link BatchAttempts} together. If an interceptor blocks until {@code next} has a result,
 * another thread does that, to prevent a deadlock.
 */
public final class BatchCall<T> {
  private final HandlerChain<T> chain;
  private final BatchAttempts<T> attempts;
  private final StoppedKeys stoppedKeys = new StoppedKeys();
  private final Thread worker = Thread.currentThread();
  private final @Nullable Executor shortlyLater; // null without interceptors
  // Whether the worker is in an interceptor that has called `next`.
  private volatile boolean afterNext;

  // Guarded by the lock of this object, because an interceptor may continue on another thread.
  private List<BatchMember<T>> gathered = new ArrayList<>();
  private boolean intercepting = true;
  private boolean handling; // whether a thread is passing `gathered` to the handler

  private BatchCall(
      HandlerChain<T> chain, BatchAttempts<T> attempts, @Nullable Executor shortlyLater) {
    this.chain = chain;
    this.attempts = attempts;
    this.shortlyLater = shortlyLater;
  }

  /** Returns a handler that makes one such call for each batch. */
  public static <T> DeliveryHandler forEachBatch(
      HandlerChain<T> chain,
      BatchHandler<T> handler,
      Executor threads,
      SingleCallTurns turns,
      Executor shortlyLater) {
    Executor watcher = chain.hasInterceptor() ? shortlyLater : null;
    var attempts = new BatchAttempts<>(chain.decoder, handler, threads, turns);
    return messages -> new BatchCall<>(chain, attempts, watcher).run(messages);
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
      if (stoppedKeys.decodeInOrder(decoded, chain.decoder)) {
        open.add(intercept(new BatchMember<>(each, decoded, new CompletableFuture<>())));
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
   * Nothing announces such a wait, so this looks at the state of the worker.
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

  private CompletableFuture<?> intercept(BatchMember<T> member) {
    CompletionStage<?> stage;
    try {
      stage = chain.intercept(member.decoded(), () -> gather(member), /* waits= */ false);
    } catch (Throwable e) { // the code of the application can throw anything
      stage = CompletableFuture.failedFuture(e);
    }
    afterNext = false;
    CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    var unused =
        stage.handle(
            (value, failure) -> {
              if (failure != null) {
                stoppedKeys.add(member.received());
                if (!(failure instanceof NotHandled
                    || (failure instanceof CompletionException
                        && failure.getCause() instanceof NotHandled))) {
                  member.received().fail(failure);
                }
              } else if (member.received().call() != null) {
                member.received().call().finished(member.received());
              }
              return done.complete(null);
            });
    if (member.received().comesAgain() || (!done.isDone() && !isGathered(member))) {
      stoppedKeys.add(member.received());
    }
    return done;
  }

  private synchronized boolean isGathered(BatchMember<T> member) {
    return gathered.lastIndexOf(member) >= 0;
  }

  private CompletionStage<?> gather(BatchMember<T> first) {
    // An interceptor may call `next` again after a failure.
    BatchMember<T> member =
        first.result().isDone()
            ? new BatchMember<>(first.received(), first.decoded(), new CompletableFuture<>())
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
    return member.result();
  }

  private void handleGathered() {
    synchronized (this) {
      if (handling) {
        return;
      }
      handling = true;
    }
    while (true) {
      List<BatchMember<T>> batch;
      synchronized (this) {
        if (gathered.isEmpty()) {
          handling = false;
          return;
        }
        batch = gathered;
        gathered = new ArrayList<>();
      }
      attempts.handle(batch);
    }
  }
}
