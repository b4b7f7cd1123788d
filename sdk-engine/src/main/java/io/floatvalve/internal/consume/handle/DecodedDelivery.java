package io.floatvalve.internal.consume.handle;

import io.floatvalve.Delivery;
import io.floatvalve.Message;
import io.floatvalve.internal.base.TimeText;
import io.floatvalve.internal.base.TracedDelivery;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.spi.request.ReplyingDelivery;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Delivery} that the application gets: an {@link InboundDelivery} with its decoded
 * value.
 *
 * <p>The interceptors share one such object, and each call of the handler gets another, which is
 * equal to it. That tells their {@code ack} apart: an interceptor that has seen a failed publish
 * may still acknowledge, but a late callback of the handler may not.
 *
 * <p>The engine must not keep this object after the handler has ended. The value does not count
 * against {@code memoryLimit}, and a message can wait long for the confirm of its retry, dead
 * letter or reply.
 */
final class DecodedDelivery<T>
    implements Delivery<T>, TracedDelivery, ReplyingDelivery, HandledDelivery {
  final InboundDelivery inbound;
  private @Nullable T value;

  /** The call that has got this object. For the interceptors it is the latest one, if any. */
  private volatile @Nullable HandlerCall call;

  /** The latest stage of {@code next}. It is null in the object of a handler. */
  private volatile @Nullable CompletionStage<?> next;

  DecodedDelivery(InboundDelivery inbound) {
    this.inbound = inbound;
  }

  /**
   * Returns false if the codec or the function of {@code orderedBy} has thrown. The attempt has
   * then failed.
   */
  boolean decode(Decoder<T> decoder) {
    Throwable keyFailure = inbound.keyFailure();
    if (keyFailure != null) {
      inbound.decide(FailureDecision.failed(keyFailure));
      return false;
    }
    try {
      value = decoder.decode(this);
      return true;
    } catch (Throwable e) { // the code of the application can throw anything
      inbound.decide(FailureDecision.unreadable(e));
      return false;
    }
  }

  /** Returns the object for one call of the handler. */
  DecodedDelivery<T> forHandler(HandlerCall begun) {
    DecodedDelivery<T> own = new DecodedDelivery<>(inbound);
    own.value = value;
    own.call = begun;
    call = begun;
    return own;
  }

  /** Runs the handler for an interceptor. An exception leaves no stage that it could drop. */
  CompletionStage<?> callNext(Callable<CompletionStage<?>> handler) throws Exception {
    CompletableFuture<@Nullable Void> running = new CompletableFuture<>();
    next = running; // the interceptor may go on beside the handler, on another thread
    try {
      CompletionStage<?> stage = handler.call();
      next = stage;
      var unused = stage.handle((result, failure) -> Stages.complete(running, failure));
      return stage;
    } catch (Throwable e) { // the code of the application can throw anything
      next = DeliveryHandler.DONE;
      running.completeExceptionally(e);
      throw e;
    }
  }

  CompletionStage<?> stageOfNext() {
    return Objects.requireNonNullElse(next, DeliveryHandler.DONE);
  }

  @Override
  @SuppressWarnings("NullAway") // a codec may return null
  public T value() {
    return value;
  }

  @Override
  public Message message() {
    return inbound.message();
  }

  @Override
  public String source() {
    return inbound.source();
  }

  @Override
  public int attempt() {
    return inbound.attempt();
  }

  @Override
  public boolean redelivered() {
    return inbound.redelivered();
  }

  @Override
  public boolean ack() {
    return (inbound.claim() && settle(null)) || inbound.hadNoEffect("ack");
  }

  private boolean settle(@Nullable FailureDecision discard) {
    HandlerCall running = call;
    CompletionStage<?> stage = next;
    boolean resultIsKnown = stage != null && stage.toCompletableFuture().isDone();
    return (running == null || resultIsKnown)
        ? inbound.settle(discard)
        : running.settle(inbound, discard);
  }

  private boolean decide(FailureDecision decision) {
    return inbound.claim() && inbound.decide(decision);
  }

  @Override
  public boolean retry() {
    return decide(FailureDecision.retry(null)) || inbound.hadNoEffect("retry");
  }

  @Override
  public boolean retryAfter(Duration delay) {
    if (Objects.requireNonNull(delay, "delay").isNegative()
        || delay.compareTo(Duration.ofDays(1)) > 0) {
      throw new IllegalArgumentException("delay must be from 0 to 24 h, was " + TimeText.of(delay));
    }
    return decide(FailureDecision.retry(delay)) || inbound.hadNoEffect("retryAfter");
  }

  @Override
  public boolean deadLetter(String reason) {
    Objects.requireNonNull(reason, "reason");
    if (settings().deadLetter() == null) {
      throw new IllegalStateException(
          settings().displayName()
              + " has no destination for dead letters. Set deadLetter(...), or call discard(reason)");
    }
    return decide(FailureDecision.deadLetter(reason)) || inbound.hadNoEffect("deadLetter");
  }

  @Override
  public boolean discard(String reason) {
    Objects.requireNonNull(reason, "reason");
    return (inbound.claim() && settle(FailureDecision.discard(reason)))
        || inbound.hadNoEffect("discard");
  }

  @Override
  public InboundDelivery inbound() {
    return inbound;
  }

  @Override
  public void settleAfter(Reply sent) {
    var unused = Objects.requireNonNull(call).reply(inbound, sent);
  }

  @Override
  public boolean isTracedByHandler() {
    return settings().handler().createsSpans().getAsBoolean();
  }

  @Override
  public <N> N unwrap(Class<N> type) {
    return Objects.requireNonNull(type, "type").cast(inbound.received().nativeMessage());
  }

  @Override
  public boolean reply(Reply reply) {
    PendingOutput sent = Objects.requireNonNull(call).reply(inbound, reply);
    return inbound.isUndecided() || sent.awaitConfirm();
  }

  @Override
  public void setTraceId(String traceId) {
    inbound.joinTrace(traceId);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof DecodedDelivery<?> that && inbound == that.inbound;
  }

  @Override
  public int hashCode() {
    return inbound.hashCode();
  }

  @Override
  public String toString() {
    return "Delivery[" + inbound.received().describe() + ", attempt " + attempt() + "]";
  }

  private ConsumerSettings settings() {
    return inbound.settings();
  }
}
