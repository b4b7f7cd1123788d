package io.floatvalve.internal.consume.handle;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.limits.PrefetchController;
import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.receive.CrashGuard;
import io.floatvalve.internal.consume.receive.MessageSelector;
import io.floatvalve.internal.consume.settle.ConfirmWaits;
import io.floatvalve.internal.consume.settle.DeliverySettler;
import io.floatvalve.internal.consume.settle.FailureHandler;
import io.floatvalve.internal.consume.settle.PublishConfirms;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.Receiver;
import io.floatvalve.internal.health.ConsumerSnapshot.NotStarted;
import io.floatvalve.internal.util.CallbackThread;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Runs the handler of a consumer, for up to {@code concurrency} messages or batches at the same
 * time, and for fewer while the consumer backs off.
 *
 * <p>It does so with workers. A worker is a task on a thread pool that takes a message from the
 * {@link MessageSelector}, calls the handler, has the message settled, and repeats that until no
 * message can start. Workers are started when messages are available, so an idle consumer occupies
 * no thread.
 *
 * <p>A non-blocking handler frees its worker when it returns. Its call counts against {@code
 * concurrency} until the returned stage completes, and the message is settled then. So is a message
 * whose handler has published something, but see {@link PublishConfirms}. If a worker cannot be
 * started or fails unexpectedly, another one is started after 100 ms.
 */
public final class Dispatcher implements Receiver {

  /*
   * At most one worker is the polling worker. It polls the channel for the next message.
   *
   * 1. If `wake` is called meanwhile, the polling worker polls at least once more, so no message is
   *    missed.
   * 2. When the polling worker has found a message and there is a further one, it starts another
   *    polling worker before it calls the handler. So the number of workers grows with a backlog.
   * 3. The other workers also handle one message after the other. If more messages are available
   *    and there is no polling worker, they start one.
   * 4. If the handler is very fast and has a backlog, the polling worker calls it without starting
   *    another worker. If it then takes longer than usual, the timer starts another polling worker.
   */
  private static final int IDLE = 0;
  private static final int POLLING = 1;
  private static final int POLL_AGAIN = 2;

  private static final double FAST_HANDLER_NANOS = 20_000;
  private static final long MAX_UNPOLLED_NANOS = 2_000_000;
  private static final long RETRY_NANOS = 100_000_000;
  private static final long RECENTLY_NANOS = 5_000_000_000L;

  private final ConsumerState state;
  private final ConsumerEvents events;
  private final ConsumerTimer timer;
  private final HandlerThreads threads;
  private final RunningCalls calls;
  private final PrefetchController prefetch;
  private final FailureHandler failures;
  private final DeliverySettler settler;
  private final PublishConfirms publishes;
  private final CrashGuard crashes;
  private final MessageSelector selector;
  private final DeliveryHandler handler;
  private final AtomicInteger polling = new AtomicInteger(IDLE);

  /** The message that the polling worker is handling, or null. */
  private final AtomicReference<@Nullable InboundDelivery> handledByPoller =
      new AtomicReference<>();

  private volatile long delayedByCallbacksNanos = System.nanoTime() - RECENTLY_NANOS;

  public Dispatcher(
      ConsumerContext context,
      HandlerThreads threads,
      RunningCalls calls,
      PrefetchController prefetch,
      FailureHandler failures,
      DeliverySettler settler,
      PublishConfirms publishes,
      CrashGuard crashes,
      MessageSelector selector,
      DeliveryHandler handler) {
    this.state = context.state();
    this.events = context.events();
    this.timer = context.timer();
    this.threads = threads;
    this.calls = calls;
    this.prefetch = prefetch;
    this.failures = failures;
    this.settler = settler;
    this.publishes = publishes;
    this.crashes = crashes;
    this.selector = selector;
    this.handler = handler;
  }

  @Override
  public void wake() {
    while (true) {
      int now = polling.get();
      if (now == POLL_AGAIN) {
        return;
      }
      if (polling.compareAndSet(now, now + 1)) {
        if (now == IDLE) {
          startWorker();
        }
        return;
      }
    }
  }

  private void startWorker() {
    threads.start(this::runWorker, this::wakeLater);
  }

  private void wakeLater() {
    polling.set(IDLE);
    timer.runAfter(this::wake, RETRY_NANOS);
  }

  private void runWorker() {
    try {
      pollAndHandle();
    } catch (Throwable e) { // such as an OutOfMemoryError or a bug in an adapter
      events.report(Event.Type.STALLED, "receiving a message failed. Floatvalve tries again", e);
      wakeLater();
    }
  }

  @Override
  public NotStarted notStarted(long now) {
    return threads.notStarted(now);
  }

  @Override
  public boolean waitsForCallbacks(long now) {
    return now - delayedByCallbacksNanos < RECENTLY_NANOS;
  }

  @Override
  public void replaceBusyPoller(long now) {
    InboundDelivery d = handledByPoller.get();
    if (d != null
        && now - d.startedNanos() > MAX_UNPOLLED_NANOS
        && handledByPoller.compareAndSet(d, null)) {
      startWorker();
    }
  }

  /**
   * Runs a worker: handles messages until none can start, or its time slice is over. It ends one
   * call and begins the next under the same lock, so that each call takes the lock only once.
   */
  private void pollAndHandle() {
    boolean isPoller = true;
    long started = System.nanoTime();
    long now = started;
    List<InboundDelivery> done = null;
    while (!threads.shouldYield(started, now)) {
      List<InboundDelivery> next;
      boolean keepsPolling;
      boolean needsAnotherWorker;
      state.lock();
      try {
        handlerDone(done, now);
        next = calls.mayStart() ? nextCall(now) : null;
        keepsPolling = isPoller && isHandlerFast() && state.isTimerHurried();
        needsAnotherWorker = next != null && !keepsPolling && hasWorkForAnother(isPoller, now);
      } finally {
        state.unlock();
      }
      executeDecisions(done);
      done = null;
      if (needsAnotherWorker && !isPoller) { // rule 3
        wake();
      }
      prefetch.updateChannelIfChanged();

      if (next == null) {
        if (!isPoller || tryStopPolling()) { // rule 1
          return;
        }
      } else if (!isPoller) {
        done = call(next);
      } else if (keepsPolling) { // rule 4
        handledByPoller.lazySet(next.get(0));
        done = call(next);
        isPoller = handledByPoller.compareAndSet(next.get(0), null); // see replaceBusyPoller
      } else { // rule 2
        startNextPollerIfNeeded(needsAnotherWorker);
        isPoller = false;
        done = call(next);
      }
      now = System.nanoTime();
    }
    endTimeSlice(done, now);
    startSuccessor(isPoller);
  }

  private boolean hasWorkForAnother(boolean isPoller, long now) {
    return calls.mayStart() && (isPoller ? selector.pollAhead(now) : selector.hasMore());
  }

  /** Returns false if {@link #wake} was called meanwhile, so that the caller must poll again. */
  private boolean tryStopPolling() {
    if (polling.compareAndSet(POLLING, IDLE)) {
      return true;
    }
    polling.set(POLLING);
    return false;
  }

  private void endTimeSlice(@Nullable List<InboundDelivery> done, long now) {
    state.lock();
    try {
      handlerDone(done, now);
    } finally {
      state.unlock();
    }
    executeDecisions(done);
    prefetch.updateChannelIfChanged();
  }

  private void startSuccessor(boolean isPoller) {
    if (isPoller) {
      startWorker();
    } else {
      wake();
    }
  }

  private @Nullable List<InboundDelivery> nextCall(long now) {
    calls.reserve(now); // before calling `next`, which may release the lock
    List<InboundDelivery> next = null;
    try {
      next = selector.next(now);
    } finally {
      if (next == null) {
        calls.cancel();
      } else {
        calls.started(next, now);
      }
    }
    return next;
  }

  private void handlerDone(@Nullable List<InboundDelivery> messages, long now) {
    if (messages == null) {
      return;
    }
    calls.ended(messages, now);
    for (int i = 0; i < messages.size(); i++) {
      settler.handlerDone(messages.get(i), now);
    }
  }

  private boolean isHandlerFast() {
    double nanos = prefetch.handlerNanos();
    return nanos > 0 && nanos < FAST_HANDLER_NANOS;
  }

  private void startNextPollerIfNeeded(boolean needsAnotherWorker) {
    if (needsAnotherWorker || !polling.compareAndSet(POLLING, IDLE)) {
      polling.set(POLLING);
      startWorker();
    }
  }

  /**
   * Calls the handler. Returns the messages if the call is done, or null if the handler has
   * returned a stage, whose completion ends the call.
   */
  private @Nullable List<InboundDelivery> call(List<InboundDelivery> messages) {
    Throwable failure = null;
    try {
      CompletionStage<?> stage =
          crashes.admit(messages) ? handler.handle(messages) : DeliveryHandler.DONE;
      if (stage != DeliveryHandler.DONE) {
        settleWhenStageCompletes(stage, messages);
        return null;
      }
    } catch (Throwable e) { // the code of the application can throw anything
      failure = e;
    } finally {
      threads.resetThread();
    }
    settleAfterHandler(messages, failure);
    return messages;
  }

  private void settleWhenStageCompletes(CompletionStage<?> stage, List<InboundDelivery> messages) {
    ConfirmWaits.Wait wait;
    state.lock();
    try {
      settler.handlerLeftThread(messages);
      wait = publishes.freeHandler(messages);
    } finally {
      state.unlock();
    }
    // Do not use whenComplete: it calls getMessage() of the exception, which is code of the
    // application and may throw.
    var unused =
        stage.handle(
            (value, failure) -> {
              stageCompleted(messages, wait, failure);
              return null;
            });
  }

  /**
   * Called on any thread when the stage that a handler returned has completed. {@code wait} is null
   * if the call still has its handler.
   */
  private void stageCompleted(
      List<InboundDelivery> messages,
      ConfirmWaits.@Nullable Wait wait,
      @Nullable Throwable failure) {
    if (Thread.currentThread() instanceof CallbackThread thread && thread.isBottleneck()) {
      delayedByCallbacksNanos = System.nanoTime();
    }
    settleAfterHandler(messages, failure);
    state.lock();
    try {
      if (wait == null) {
        handlerDone(messages, System.nanoTime());
      } else {
        publishes.callEnded(messages, wait, System.nanoTime());
      }
    } finally {
      state.unlock();
    }
    executeDecisions(messages);
    wake();
  }

  private void settleAfterHandler(List<InboundDelivery> messages, @Nullable Throwable failure) {
    if (failure != null) {
      messages.forEach(each -> each.fail(failure));
    }
    settler.acknowledgeUndecided(messages);
  }

  /** Postponed messages return to the front of their key's line, so the last one must go first. */
  private void executeDecisions(@Nullable List<InboundDelivery> messages) {
    if (messages == null) {
      return;
    }
    for (int i = messages.size() - 1; i >= 0; i--) {
      executeDecision(messages.get(i), true);
    }
    for (int i = 0; i < messages.size(); i++) {
      executeDecision(messages.get(i), false);
    }
  }

  private void executeDecision(InboundDelivery d, boolean postponed) {
    FailureDecision decision = d.decision();
    if (decision == null || postponed != (decision.kind() == FailureDecision.Kind.POSTPONE)) {
      return;
    }
    try {
      failures.execute(d, decision);
    } catch (Throwable e) { // such as an OutOfMemoryError
      failures.executeLater(d, decision);
    }
    wake(); // another message may be received instead of the failed one
  }
}
