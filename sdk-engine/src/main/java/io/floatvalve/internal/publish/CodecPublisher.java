package io.floatvalve.internal.publish;

import io.floatvalve.Interceptor;
import io.floatvalve.Latency;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.Publisher;
import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.publish.message.PendingPublish;
import io.floatvalve.internal.publish.message.SharedDeadline;
import io.floatvalve.internal.spi.request.ReplyPublisher;
import io.floatvalve.internal.spi.request.RequestPublisher;
import io.floatvalve.internal.util.HandlerPublishes;
import io.floatvalve.internal.util.MessageBytes;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The {@link Publisher} that applications use. It encodes each value with the codec, runs the
 * interceptors, and passes the message to the {@link PublisherEngine}, which knows only messages
 * and futures. It also implements the blocking methods, which wait for these futures and throw if a
 * message is not confirmed.
 */
final class CodecPublisher<T> implements Publisher<T>, RequestPublisher<T>, ReplyPublisher {
  private static final int MESSAGES_PER_LOCK = 128;
  private static final int BYTES_PER_LOCK = 256 << 10;

  /** A message of {@code publishAll}, and its outcome. */
  private record Published(Message message, CompletableFuture<PublishOutcome> outcome) {}

  private final String destination;
  private final PublisherEngine engine;
  private final ValueEncoder<T> encoder;
  private final @Nullable Interceptor interceptor;
  private final boolean partOfHandlers;
  private final Runnable onCall;
  private final Function<Message, CompletableFuture<PublishOutcome>> send;
  private final Function<Message, CompletableFuture<PublishOutcome>> sendAwaited;

  CodecPublisher(
      String destination,
      PublisherEngine engine,
      ValueEncoder<T> encoder,
      @Nullable Interceptor interceptor,
      Runnable onCall) {
    this.destination = destination;
    this.engine = engine;
    this.encoder = encoder;
    this.interceptor = interceptor;
    this.partOfHandlers = engine.settings().partOfHandlers();
    this.onCall = partOfHandlers ? onCall : () -> {};
    this.send = engine::publish;
    this.sendAwaited = engine::publishAwaited;
  }

  @Override
  public void publish(T value) {
    publish(encoder.encode(value));
  }

  @Override
  public void publish(T value, Consumer<Message.Builder> properties) {
    publish(encoder.encode(value, properties));
  }

  @Override
  public void publish(Message message) {
    onCall.run();
    if (await(message, intercept(message, sendAwaited)) instanceof Unconfirmed unconfirmed) {
      throw new PublishException(List.of(unconfirmed));
    }
  }

  @Override
  public CompletableFuture<PublishOutcome> publishAwaited(
      T value, Consumer<Message.Builder> properties) {
    return intercept(encoder.encode(value, properties), sendAwaited);
  }

  @Override
  public void publishAll(Iterable<? extends T> values) {
    onCall.run();
    Iterator<Message> messages = encodeAll(Objects.requireNonNull(values, "values"));
    SharedDeadline deadline = new SharedDeadline();
    Deque<Published> open = new ArrayDeque<>();
    while (messages.hasNext()) {
      publishNext(messages, deadline, open);
      while (!open.isEmpty() && isConfirmed(open.getFirst().outcome)) {
        open.removeFirst(); // frees its memory
      }
    }
    List<Unconfirmed> unconfirmed = new ArrayList<>();
    // The last one comes first, so that the thread is woken only once.
    for (Published each = open.pollLast(); each != null; each = open.pollLast()) {
      if (await(each.message, each.outcome) instanceof Unconfirmed failed) {
        unconfirmed.add(failed);
      }
    }
    if (!unconfirmed.isEmpty()) {
      Collections.reverse(unconfirmed);
      throw new PublishException(unconfirmed);
    }
  }

  /**
   * Throws before anything is sent if a value cannot be encoded. Copying bytes cannot fail, so each
   * array is copied only just before it is published, and a list does not need its memory twice.
   * That requires a collection of the JDK, because another iterable may reuse one array.
   */
  private Iterator<Message> encodeAll(Iterable<? extends T> values) {
    if (encoder.onlyCopiesBytes()
        && values instanceof Collection<?> all
        && values.getClass().getClassLoader() == null) {
      List<T> arrays = new ArrayList<>(all.size());
      values.forEach(each -> arrays.add(Objects.requireNonNull(each, "value")));
      return arrays.stream().map(encoder::encode).iterator();
    }
    List<Message> messages = new ArrayList<>();
    values.forEach(each -> messages.add(encoder.encode(each)));
    return messages.iterator();
  }

  private void publishNext(
      Iterator<Message> messages, SharedDeadline deadline, Deque<Published> open) {
    if (interceptor != null) {
      Message next = messages.next();
      open.add(new Published(next, intercept(next, sent -> engine.publish(sent, deadline))));
      return;
    }
    List<Message> some = new ArrayList<>(MESSAGES_PER_LOCK);
    long bytes = 0;
    while (messages.hasNext() && some.size() < MESSAGES_PER_LOCK && bytes < BYTES_PER_LOCK) {
      Message next = messages.next();
      some.add(next);
      bytes += MessageBytes.of(next);
    }
    while (!some.isEmpty()) {
      List<PendingPublish> taken = engine.publishSome(some, deadline);
      for (int i = 0; i < taken.size(); i++) {
        open.add(new Published(some.get(i), taken.get(i)));
      }
      some = some.subList(taken.size(), some.size());
    }
  }

  private static boolean isConfirmed(CompletableFuture<PublishOutcome> outcome) {
    return outcome.isDone()
        && !outcome.isCompletedExceptionally()
        && outcome.join() instanceof PublishOutcome.Confirmed;
  }

  /**
   * Waits for the outcome. If the thread is interrupted, returns an outcome immediately, and keeps
   * the thread's interrupt status.
   */
  private PublishOutcome await(Message message, CompletableFuture<PublishOutcome> outcome) {
    try {
      return outcome.get();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return outcome.getNow(
          new Unknown(message, Reason.INTERRUPTED, "interrupted while waiting for the confirm"));
    } catch (ExecutionException e) { // the interceptor has returned a future that failed
      throw interceptorException(e.getCause() == null ? e : e.getCause());
    } catch (RuntimeException e) { // such as a CancellationException
      throw interceptorException(e);
    }
  }

  @Override
  public CompletableFuture<PublishOutcome> publishAsync(T value) {
    return publishAsync(encoder.encode(value));
  }

  @Override
  public CompletableFuture<PublishOutcome> publishAsync(
      T value, Consumer<Message.Builder> properties) {
    return publishAsync(encoder.encode(value, properties));
  }

  @Override
  public CompletableFuture<PublishOutcome> publishAsync(Message message) {
    onCall.run();
    HandlerPublishes call = callOfHandler();
    return call == null ? intercept(message, send) : publishFor(call, message, System.nanoTime());
  }

  @Override
  public CompletableFuture<PublishOutcome> publishAsync(Message message, long intendedNanoTime) {
    onCall.run();
    HandlerPublishes call = callOfHandler();
    return call == null
        ? intercept(message, sent -> engine.publish(sent, intendedNanoTime))
        : publishFor(call, message, intendedNanoTime);
  }

  private @Nullable HandlerPublishes callOfHandler() {
    return partOfHandlers ? HandlerPublishes.ofThisThread() : null;
  }

  private CompletableFuture<PublishOutcome> publishFor(
      HandlerPublishes call, Message message, long intendedNanos) {
    int size = MessageBytes.of(Objects.requireNonNull(message, "message"));
    HandlerPublishes.Share share = call.add(engine.toString(), size);
    CompletableFuture<PublishOutcome> outcome;
    try {
      outcome =
          interceptor == null
              ? engine.publishFor(share, message, intendedNanos)
              : intercept(message, sent -> engine.publish(sent, intendedNanos));
    } catch (Throwable e) { // the handler learns of that itself
      share.withdraw();
      throw e;
    }
    if (outcome instanceof PendingPublish pending
        && (interceptor == null || (engine.owns(pending) && engine.reportTo(share, pending)))) {
      share.sent(pending);
      return outcome;
    }
    // The application gets another future, because it may complete it, or wait in its callback.
    CompletableFuture<PublishOutcome> result = new InterceptedPublish.Result(engine);
    var unused =
        outcome.handle(
            (value, error) -> {
              share.ended(value, error);
              return error == null ? result.complete(value) : result.completeExceptionally(error);
            });
    return result;
  }

  @Override
  public CompletableFuture<PublishOutcome> publishIntercepted(Message message) {
    return engine.publish(message);
  }

  @Override
  public CompletableFuture<PublishOutcome> intercept(
      Message message, Function<Message, CompletableFuture<PublishOutcome>> next) {
    Objects.requireNonNull(message, "message");
    if (interceptor == null) {
      return next.apply(message);
    }
    InterceptedPublish call = new InterceptedPublish(engine, message, next);
    CompletableFuture<PublishOutcome> returned;
    try {
      returned =
          Objects.requireNonNull(
              interceptor.publish(destination, message, call), "the interceptor returned null");
    } catch (RuntimeException e) {
      throw interceptorException(e);
    }
    return call.withTimeout(returned);
  }

  private MessagingException interceptorException(Throwable cause) {
    return new MessagingException(
        this + ": the interceptor failed: " + Printable.describe(cause), cause);
  }

  @Override
  public boolean flush(Duration timeout) {
    Objects.requireNonNull(timeout, "timeout");
    return engine.flush(timeout) == 0;
  }

  @Override
  public Latency latency() {
    return LatencyView.ofPublisher(engine.latency());
  }

  @Override
  public void close() {
    engine.close();
  }

  @Override
  public String toString() {
    return engine.toString();
  }
}
