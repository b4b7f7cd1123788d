package io.floatvalve.internal.consume.state;

import io.floatvalve.internal.spi.ReplyingDelivery.Reply;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a request, during one attempt to send it. If that attempt fails, the next {@link
 * InboundDelivery} of the request gets a copy, and sends it instead of calling the handler.
 */
public final class OutboundReply {
  private final Reply reply;
  private volatile @Nullable CompletableFuture<@Nullable String> result; // null until it is sent
  private int failures;
  private @Nullable FailureDecision decisionAfterConfirm;

  OutboundReply(Reply reply) {
    this.reply = reply;
  }

  /** Returns null unless the reply must be sent again. */
  @Nullable OutboundReply forNextAttempt() {
    if (failures == 0) {
      return null;
    }
    OutboundReply next = new OutboundReply(reply);
    next.failures = failures;
    next.decisionAfterConfirm = decisionAfterConfirm;
    return next;
  }

  void send() {
    result = reply.send();
  }

  void drop() {
    reply.drop();
  }

  boolean isSent() {
    return result != null;
  }

  /** Returns the result of {@link Reply#send}. The reply must have been sent. */
  public CompletableFuture<@Nullable String> result() {
    return Objects.requireNonNull(result, "not sent");
  }

  /** Waits for the broker. Returns false if the reply has failed, or after an interrupt. */
  boolean awaitConfirm() {
    try {
      return result().get() == null;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return false;
    } catch (ExecutionException e) {
      return false;
    }
  }

  /** Returns the size of the payload in bytes. */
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

  void decideAfterConfirm(@Nullable FailureDecision decision) {
    decisionAfterConfirm = decision;
  }

  /** Returns the decision that replaces the acknowledgement of the request, or null. */
  public @Nullable FailureDecision decisionAfterConfirm() {
    return decisionAfterConfirm;
  }
}
