package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.spi.request.ReplyingDelivery.Reply;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * What a call has sent, and for which its message waits: a reply, or the round trip behind what it
 * has written to Spring's connection. If a reply fails, the next {@link InboundDelivery} of the
 * request gets a copy, and sends it instead of calling the handler.
 */
public final class PendingOutput {
  private final Reply reply;
  private final CompletableFuture<@Nullable String> result = new CompletableFuture<>();
  private int failures;
  private @Nullable FailureDecision decisionAfterConfirm;

  public PendingOutput(Reply reply) {
    this.reply = reply;
  }

  /**
   * Stands for what a call has written to Spring's connection. It is never sent again, because the
   * channel of the message closes if the round trip fails.
   */
  private record RoundTrip(CompletableFuture<@Nullable String> result) implements Reply {
    @Override
    public int size() {
      return 0;
    }

    @Override
    public CompletableFuture<@Nullable String> send(CompletableFuture<Boolean> mayLeave) {
      return result;
    }
  }

  /** Lets a message wait for a round trip, as a request waits for its reply. */
  public static PendingOutput ofRoundTrip(CompletableFuture<@Nullable String> result) {
    PendingOutput waiting = new PendingOutput(new RoundTrip(result));
    waiting.send(CompletableFuture.completedFuture(true));
    return waiting;
  }

  public boolean isRoundTrip() {
    return reply instanceof RoundTrip;
  }

  /** Returns null unless the reply must be sent again. */
  @Nullable PendingOutput forNextAttempt() {
    if (failures == 0) {
      return null;
    }
    PendingOutput next = new PendingOutput(reply);
    next.failures = failures;
    next.decisionAfterConfirm = decisionAfterConfirm;
    return next;
  }

  /** Returns whether further attempts only send the reply again, instead of calling the handler. */
  public static boolean hasFailed(@Nullable PendingOutput reply) {
    return reply != null && reply.failures > 0;
  }

  /** See {@link Reply#send}. */
  public void send(CompletableFuture<Boolean> mayLeave) {
    CompletableFuture<@Nullable String> sent = reply.send(mayLeave);
    var unused =
        mayLeave
            .thenCompose(leaves -> leaves ? sent : CompletableFuture.completedFuture(null))
            .handle(
                (repeat, error) ->
                    error == null ? result.complete(repeat) : result.completeExceptionally(error));
  }

  /** Returns the result of {@link Reply#send}, which is null for a reply that may not leave. */
  public CompletableFuture<@Nullable String> result() {
    return result;
  }

  /** Waits for the broker. Returns false if the reply has failed, or after an interrupt. */
  public boolean awaitConfirm() {
    try {
      return result().get() == null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException e) {
      return false;
    }
  }

  /** Returns the bytes of the payload and the headers. */
  public int size() {
    return reply.size();
  }

  public void recordFailure() {
    failures++;
  }

  /** Returns how many attempts to send the reply have failed. */
  public int failures() {
    return failures;
  }

  public void decideAfterConfirm(@Nullable FailureDecision decision) {
    decisionAfterConfirm = decision;
  }

  /** Returns the decision that replaces the acknowledgement of the request, or null. */
  public @Nullable FailureDecision decisionAfterConfirm() {
    return decisionAfterConfirm;
  }
}
