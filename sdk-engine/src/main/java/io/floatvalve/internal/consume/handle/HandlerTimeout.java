package io.floatvalve.internal.consume.handle;

import static io.floatvalve.internal.health.TextFormat.count;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.settle.DeliverySettler;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.FindingSource;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.TimedCall;
import io.floatvalve.internal.health.Finding;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Enforces {@code handlerTimeout} for one consumer, so that a handler that hangs does not hold its
 * message forever. It wraps each call of the handler in a {@link TimedCall}, and on each timer tick
 * expires the calls that have run for too long. A handler that ignores the interrupt is reported
 * with an event and the finding {@code handler-not-ending}.
 *
 * <p>The message of such a handler may be retried while the handler still runs. The retry can hang
 * too, so this is allowed only while fewer than half of the handlers hang, or if there is only one.
 * An ordered consumer always waits for the handler.
 *
 * <p>Without {@code handlerTimeout}, the handler is not wrapped.
 */
public final class HandlerTimeout implements FindingSource {
  private static final String ADVICE =
      "explain() shows where it waits. Set a timeout there, such as the socket timeout of a"
          + " JDBC driver. Until it ends, it keeps its thread. In an ordered consumer, later"
          + " messages with its key wait for it";

  private final ConsumerSettings settings;
  private final ConsumerEvents events;
  private final Executor threads;
  private final DeliverySettler settler;
  private final Set<TimedCall> calls = ConcurrentHashMap.newKeySet();
  private final AtomicBoolean expiring = new AtomicBoolean();

  public HandlerTimeout(ConsumerContext context, Executor threads, DeliverySettler settler) {
    this.settings = context.settings();
    this.events = context.events();
    this.threads = threads;
    this.settler = settler;
  }

  public DeliveryHandler around(DeliveryHandler handler) {
    Duration time = settings.handlerTimeout();
    return time == null ? handler : messages -> call(handler, messages, time);
  }

  private CompletionStage<?> call(
      DeliveryHandler handler, List<InboundDelivery> messages, Duration time) throws Exception {
    TimedCall call = new TimedCall(settler, time, messages);
    messages.forEach(each -> each.joinTimedCall(call));
    calls.add(call);
    CompletionStage<?> stage = DeliveryHandler.DONE;
    try {
      stage = handler.handle(messages);
    } finally {
      if (stage == DeliveryHandler.DONE) {
        end(call);
      }
    }
    return stage == DeliveryHandler.DONE ? stage : follow(stage, call);
  }

  private CompletionStage<?> follow(CompletionStage<?> stage, TimedCall call) {
    call.leaveThread();
    var unusedEnd = call.done().thenRun(() -> end(call));
    var unused =
        stage.handle(
            (value, failure) -> {
              end(call);
              return failure == null
                  ? call.done().complete(null)
                  : call.done().completeExceptionally(failure);
            });

    return call.done();
  }

  private void end(TimedCall call) {
    call.end();
    calls.remove(call);
  }

  /**
   * Called by the timer. Calls expire on another thread, because that runs the predicates of {@code
   * backOffOn} and {@code noRetryOn}, which are code of the application.
   */
  public void check(long now) {
    if (!calls.isEmpty()
        && calls.stream().anyMatch(each -> each.isDue(now))
        && expiring.compareAndSet(false, true)) {
      try {
        threads.execute(this::expire);
      } catch (Throwable e) { // such as an OutOfMemoryError: the next check tries again
        expiring.set(false);
      }
    }
  }

  private void expire() {
    try {
      for (TimedCall each : calls) {
        if (each.isDue(System.nanoTime()) && each.expire(mayRetryBesideAHangingCall())) {
          events.report(
              Event.Type.HANDLER_SLOW,
              "the handler does not end after its timeout, for " + each.describe() + "; " + ADVICE,
              null);
        }
      }
    } finally {
      expiring.set(false);
    }
  }

  /**
   * Each retry of a message that hangs can take another handler, so half of them are kept for other
   * messages. If there is only one, the retry is for other instances.
   */
  private boolean mayRetryBesideAHangingCall() {
    int handlers = settings.concurrency();
    long hanging = calls.stream().filter(TimedCall::isNotEnding).count() + 1;
    return handlers == 1 || 2 * hanging < handlers;
  }

  @Override
  public List<Finding> findings(long now) {
    List<TimedCall> stuck = calls.stream().filter(TimedCall::isNotEnding).toList();
    return stuck.stream()
        .limit(1)
        .map(
            first ->
                new Finding(
                    "handler-not-ending",
                    count(stuck.size(), "handler") + " did not end after handlerTimeout",
                    List.of(first.describe()),
                    ADVICE))
        .toList();
  }
}
