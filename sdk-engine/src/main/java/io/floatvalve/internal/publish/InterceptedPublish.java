package io.floatvalve.internal.publish;

import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.publish.message.PendingPublish;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The function with which an interceptor passes one message on to the engine. If the interceptor
 * returns a future of its own, this class applies the publish timeout to that future.
 */
final class InterceptedPublish implements Function<Message, CompletableFuture<PublishOutcome>> {
  /** The engine reports a timeout with a more precise reason, so this class waits longer. */
  private static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final PublisherEngine engine;
  private final Function<Message, CompletableFuture<PublishOutcome>> send;
  private volatile @Nullable PendingPublish first; // an interceptor may publish again without end
  private volatile @Nullable Message
      original; // until `first` has it, which drops it at the confirm
  private boolean waitedForRunningCallback; // guarded by the publisher's lock

  InterceptedPublish(
      PublisherEngine engine,
      Message original,
      Function<Message, CompletableFuture<PublishOutcome>> send) {
    this.engine = engine;
    this.original = original;
    this.send = send;
  }

  @Override
  public CompletableFuture<PublishOutcome> apply(Message message) {
    CompletableFuture<PublishOutcome> outcome = send.apply(message);
    if (first == null && outcome instanceof PendingPublish pending) {
      first = pending;
      original = null;
    }
    return outcome;
  }

  /** Returns the interceptor's future, or a copy of it if it needs a timeout. */
  CompletableFuture<PublishOutcome> withTimeout(CompletableFuture<PublishOutcome> returned) {
    if (returned instanceof PendingPublish || returned.isDone()) {
      return returned;
    }
    CompletableFuture<PublishOutcome> result = new Result(engine);
    forward(returned, result, engine.timeoutNanos());
    return result;
  }

  private void forward(
      CompletableFuture<PublishOutcome> from, CompletableFuture<PublishOutcome> to, long nanos) {
    var unused =
        from.copy()
            .orTimeout(nanos + GRACE_NANOS, TimeUnit.NANOSECONDS)
            .whenComplete(
                (outcome, failure) -> {
                  if (failure == null) {
                    to.complete(outcome);
                  } else if (failure instanceof TimeoutException) {
                    endOrWaitLonger(from, to);
                  } else {
                    to.completeExceptionally(
                        failure instanceof CompletionException && failure.getCause() != null
                            ? failure.getCause()
                            : failure);
                  }
                });
  }

  private void endOrWaitLonger(
      CompletableFuture<PublishOutcome> from, CompletableFuture<PublishOutcome> to) {
    long left = engine.read(this::nanosLeft);
    if (left > 0) {
      forward(from, to, left);
    } else {
      // This thread handles all timeouts of the JVM, so it must not run callbacks.
      to.completeAsync(() -> engine.read(this::outcomeAfterTimeout));
    }
  }

  /** A confirm is not reported as the outcome, because the interceptor may have more to send. */
  private PublishOutcome outcomeAfterTimeout() {
    String detail =
        "the interceptor returned no outcome within " + TimeText.of(engine.settings().timeout());
    Message message = original;
    if (message == null) {
      PendingPublish pending = Objects.requireNonNull(first);
      if (pending.isConfirmed()) {
        throw new MessagingException("the broker has confirmed the message, but " + detail, null);
      }
      message = pending.message();
    }
    return new Unknown(message, Reason.TIMEOUT, detail);
  }

  /** Confirms of earlier messages may have restarted the timeout, or be about to restart it. */
  private long nanosLeft() {
    PendingPublish pending = first;
    if (pending == null) {
      return 0;
    }
    if (pending.decided() && !pending.isDone()) {
      return engine.timeoutNanos(); // the interceptor's callback still waits behind earlier ones
    }
    long left = pending.deadlineNanos() - System.nanoTime();
    if (pending.decided() && !pending.callbacksDone() && !waitedForRunningCallback) {
      waitedForRunningCallback = true; // it may have only just begun
      return Math.max(1, left);
    }
    return pending.timeoutRestarts() && !pending.decided() ? Math.max(1, left) : left;
  }

  /**
   * Like the engine's own futures, this one lets later callbacks run while a callback waits for it.
   * Otherwise the interceptor's step that completes it would wait behind that callback.
   */
  static final class Result extends CompletableFuture<PublishOutcome> {
    private final PublisherEngine engine;

    Result(PublisherEngine engine) {
      this.engine = engine;
    }

    @Override
    public PublishOutcome get() throws InterruptedException, ExecutionException {
      aboutToWait();
      return super.get();
    }

    @Override
    public PublishOutcome get(long timeout, TimeUnit unit)
        throws InterruptedException, ExecutionException, TimeoutException {
      aboutToWait();
      return super.get(timeout, unit);
    }

    @Override
    public PublishOutcome join() {
      aboutToWait();
      return super.join();
    }

    private void aboutToWait() {
      if (!isDone()) {
        engine.aboutToBlock();
      }
    }
  }
}
