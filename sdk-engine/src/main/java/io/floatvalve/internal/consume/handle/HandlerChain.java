package io.floatvalve.internal.consume.handle;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.floatvalve.Delivery;
import io.floatvalve.Interceptor;
import io.floatvalve.MessageHandler;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.PendingOutput;
import io.floatvalve.internal.spi.Ordering;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Wraps the application's handler in the steps that come before it: decoding the message, and then
 * the interceptors. It turns a blocking or a non-blocking handler into a {@link DeliveryHandler},
 * and a {@code BatchCall} uses the same steps for each message of a batch. If a message cannot be
 * decoded, or the function of {@code orderedBy} has thrown for it, its attempt fails and the
 * handler is not called.
 *
 * <p>A {@link HandlerCall} decides when the handler's work is done. For a request whose reply could
 * not be sent, only the reply is sent again, without calling the handler.
 */
public final class HandlerChain<T> {
  final Decoder<T> decoder;
  private final @Nullable Interceptor interceptor;

  public HandlerChain(Decoder<T> decoder, @Nullable Interceptor interceptor) {
    this.decoder = decoder;
    this.interceptor = interceptor;
  }

  private interface LastStep<T> {
    CompletionStage<?> run(HandlerCall call, Delivery<T> delivery) throws Exception;
  }

  /** {@code threads} run what has waited for confirms. */
  public DeliveryHandler blocking(MessageHandler<T> handler, Executor threads) {
    return single(
        threads,
        /* blocks= */ true,
        (call, delivery) -> call.runBlocking(() -> handler.handle(delivery)));
  }

  public DeliveryHandler nonBlocking(
      Function<Delivery<T>, ? extends CompletionStage<?>> handler, Executor threads) {
    return single(
        threads,
        /* blocks= */ false,
        (call, delivery) ->
            call.runNonBlocking(
                () -> requireNonNull(handler.apply(delivery), "the handler must return a stage")));
  }

  private DeliveryHandler single(Executor threads, boolean blocks, LastStep<T> last) {
    return messages -> {
      InboundDelivery received = messages.get(0);
      PendingOutput failed = received.output();
      if (failed != null) {
        failed.send(CompletableFuture.completedFuture(true));
        return DeliveryHandler.DONE;
      }
      DecodedDelivery<T> delivery = new DecodedDelivery<>(received);
      if (!delivery.decode(decoder)) {
        return DeliveryHandler.DONE;
      }
      return intercept(
          delivery,
          () -> {
            HandlerCall call = new HandlerCall(messages, threads);
            return last.run(call, delivery.forHandler(call));
          },
          blocks && received.settings().ordering() != Ordering.NONE);
    };
  }

  public boolean hasInterceptor() {
    return interceptor != null;
  }

  /**
   * The result succeeds if the stage of the interceptors does, and if the latest stage of {@code
   * next} does too or the message is settled. So an interceptor cannot drop a failure by mistake.
   *
   * @param waits whether {@code next} waits for the confirms. It then also throws if one is
   *     missing, because an interceptor may commit its own work as soon as {@code next} returns
   */
  CompletionStage<?> intercept(
      DecodedDelivery<T> delivery, Callable<CompletionStage<?>> next, boolean waits)
      throws Exception {
    if (interceptor == null) {
      return next.call();
    }
    Callable<CompletionStage<?>> handler =
        () -> {
          CompletionStage<?> stage = delivery.callNext(next);
          if (waits) {
            Stages.throwIfFailed(stage);
          }
          return stage;
        };
    CompletionStage<?> own =
        requireNonNullElse(
            interceptor.handle(delivery.source(), delivery, handler), DeliveryHandler.DONE);
    if (own.equals(delivery.stageOfNext())) {
      return own;
    }
    return Stages.then(
        own,
        (value, failure) -> {
          if (failure != null) {
            return CompletableFuture.failedFuture(failure);
          }
          return delivery.inbound.isUndecided() ? delivery.stageOfNext() : DeliveryHandler.DONE;
        });
  }

  /**
   * Returns null if the codec or the function of {@code orderedBy} has thrown for this message. Its
   * attempt has then failed. A message whose key is null is decoded like any other.
   */
  public @Nullable Delivery<T> decode(InboundDelivery received) {
    DecodedDelivery<T> delivery = new DecodedDelivery<>(received);
    return delivery.decode(decoder) ? delivery : null;
  }
}
