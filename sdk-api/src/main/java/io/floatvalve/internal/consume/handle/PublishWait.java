package io.floatvalve.internal.consume.handle;

import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.HandlerPublishes.Failure;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The last step of a call whose handler has published messages: it waits for their outcomes, and
 * fails like the handler itself unless all are confirmed. A call that has settled all its messages
 * itself does not wait.
 *
 * <p>The {@code handlerTimeout} stands still meanwhile, because each publisher has its own timeout,
 * and another attempt would only publish the same messages again. A reply is sent afterwards, so
 * that it never reports work which then fails.
 */
final class PublishWait {
  private final List<InboundDelivery> messages;
  private final HandlerPublishes publishes;
  private final @Nullable TimedCall timed;

  PublishWait(List<InboundDelivery> messages, HandlerPublishes publishes) {
    this.messages = messages;
    this.publishes = publishes;
    this.timed = messages.get(0).call();
    messages.forEach(each -> each.setPublishes(publishes));
  }

  /** Waits on the thread of the handler. */
  void await() throws InterruptedException, ExecutionException {
    boolean confirmed = false;
    try {
      Failure failure = begin() ? publishes.awaitOutcomes() : null;
      if (failure != null) {
        throw failure.exception();
      }
      confirmed = true;
    } finally {
      end(confirmed);
    }
  }

  /** Waits without a thread. Returns {@link DeliveryHandler#DONE} if the call has succeeded. */
  CompletionStage<?> stage() {
    CompletableFuture<@Nullable Failure> outcomes = begin() ? publishes.outcomes() : null;
    if (outcomes == null || (outcomes.isDone() && outcomes.join() == null)) {
      end(true);
      return DeliveryHandler.DONE;
    }
    CompletableFuture<@Nullable Void> stage = new CompletableFuture<>();
    var unused =
        outcomes.thenAccept(
            failure -> {
              end(failure == null);
              Stages.complete(stage, failure == null ? null : failure.exception());
            });
    return stage;
  }

  /** Returns false if the outcomes can change nothing. */
  private boolean begin() {
    boolean undecided = false;
    for (int i = 0; i < messages.size() && !undecided; i++) {
      undecided = messages.get(i).isUndecided();
    }
    if (undecided && timed != null) {
      timed.suspend();
    }
    return undecided;
  }

  private void end(boolean succeeded) {
    if (timed != null) {
      timed.resume();
    }
    messages.get(0).endHeldReply(succeeded); // a batch has none
  }
}
