package io.floatvalve.internal.consume;

import io.floatvalve.BatchHandler;
import io.floatvalve.Delivery;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * Passes one batch through the decoder and the interceptors to the {@link BatchHandler}. If the
 * handler throws, it is called again for each message.
 */
final class BatchCall<T> {
  private record Member<T>(
      InboundDelivery received, Delivery<T> decoded, CompletableFuture<@Nullable Void> result) {}

  private final HandlerChain<T> chain;
  private final BatchHandler<T> handler;
  private final Thread worker = Thread.currentThread();

  // Guarded by the lock of this object, because an interceptor may continue on another thread.
  private List<Member<T>> gathered = new ArrayList<>();
  private boolean working = true; // whether a thread will pass `gathered` to the handler

  /** Keys whose further messages must wait, because an earlier one is not handled yet. */
  private final Set<KeyOrder.Key> stoppedKeys = Collections.synchronizedSet(new HashSet<>());

  BatchCall(HandlerChain<T> chain, BatchHandler<T> handler) {
    this.chain = chain;
    this.handler = handler;
  }

  /** Returns a stage that completes when each message is handled, or has its {@link Decision}. */
  CompletionStage<?> run(List<InboundDelivery> messages) {
    List<CompletableFuture<?>> open = new ArrayList<>(messages.size());
    for (InboundDelivery each : messages) {
      Delivery<T> decoded = decodeInOrder(each, stoppedKeys);
      if (decoded != null) {
        open.add(intercept(new Member<>(each, decoded, new Result<>())));
      }
    }
    handleGathered(true);
    open.removeIf(CompletableFuture::isDone);
    return open.isEmpty()
        ? Dispatcher.DONE
        : CompletableFuture.allOf(open.toArray(CompletableFuture<?>[]::new));
  }

  private @Nullable Delivery<T> decodeInOrder(InboundDelivery d, Set<KeyOrder.Key> stopped) {
    if (stopped.contains(d.key)) {
      d.decide(Decision.POSTPONED);
      return null;
    }
    Delivery<T> decoded = chain.decode(d);
    if (decoded == null) {
      stop(d, stopped);
    }
    return decoded;
  }

  private static void stop(InboundDelivery d, Set<KeyOrder.Key> stopped) {
    if (d.key != null) {
      stopped.add(d.key);
    }
  }

  private CompletableFuture<?> intercept(Member<T> member) {
    CompletionStage<?> stage;
    try {
      stage = chain.intercept(member.decoded, () -> gather(member));
    } catch (Throwable e) { // the code of the application can throw anything
      stage = CompletableFuture.failedFuture(e);
    }
    CompletableFuture<@Nullable Void> done = new CompletableFuture<>();
    var unused =
        stage.handle(
            (value, failure) -> {
              if (failure != null) {
                stop(member.received, stoppedKeys);
                member.received.fail(failure);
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
        first.result.isDone() ? new Member<>(first.received, first.decoded, new Result<>()) : first;
    boolean late;
    synchronized (this) {
      gathered.add(member);
      late = !working;
      working = true;
    }
    if (late) {
      handleGathered(true);
    }
    return member.result;
  }

  private void handleGathered(boolean last) {
    while (true) {
      List<Member<T>> batch;
      synchronized (this) {
        if (gathered.isEmpty()) {
          working &= !last;
          return;
        }
        batch = gathered;
        gathered = new ArrayList<>();
      }
      Throwable failure = call(batch);
      if (failure == null || batch.size() == 1) {
        batch.forEach(each -> complete(each, failure));
      } else {
        handleOneByOne(batch);
      }
    }
  }

  /** Each message is decoded again, because the failed call may have changed its value. */
  private void handleOneByOne(List<Member<T>> batch) {
    Set<KeyOrder.Key> stopped = new HashSet<>();
    for (Member<T> each : batch) {
      InboundDelivery d = each.received;
      Throwable failure =
          d.isUndecided() && decodeInOrder(d, stopped) != null ? call(List.of(each)) : null;
      if (failure != null || d.comesAgain()) {
        stop(d, stopped);
      }
      complete(each, failure);
    }
  }

  private @Nullable Throwable call(List<Member<T>> batch) {
    try {
      handler.handle(batch.stream().map(Member::decoded).toList());
      return null;
    } catch (Throwable e) { // the code of the application can throw anything
      return e;
    } finally {
      boolean unused = Thread.interrupted(); // the next call must not be interrupted
    }
  }

  private void complete(Member<T> member, @Nullable Throwable failure) {
    if (failure == null) {
      member.result.complete(null);
    } else {
      member.result.completeExceptionally(failure);
    }
  }

  /** An interceptor that waits for this future blocks the worker, so waiting calls the handler. */
  private final class Result<V> extends CompletableFuture<V> {
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
      return new Result<>();
    }

    @Override
    public V join() {
      beforeWaiting();
      return super.join();
    }

    @Override
    public V get() throws InterruptedException, ExecutionException {
      beforeWaiting();
      return super.get();
    }

    @Override
    public V get(long timeout, TimeUnit unit)
        throws InterruptedException, ExecutionException, TimeoutException {
      beforeWaiting();
      return super.get(timeout, unit);
    }

    private void beforeWaiting() {
      if (!isDone() && Thread.currentThread() == worker) {
        handleGathered(false);
      }
    }
  }
}
