package io.floatvalve.internal.consume.lifecycle;

import io.floatvalve.internal.consume.limits.RunningCalls;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.HeldMessages;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.consume.state.UnsettledDeliveries;
import io.floatvalve.internal.consume.state.UnsettledDeliveries.Stage;
import io.floatvalve.internal.util.CallbackThread;
import io.floatvalve.internal.util.CallbackWaits;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Lets a thread wait until the running handlers of a consumer have finished, before the consumer
 * counts as paused or its channel is closed.
 *
 * <p>Handlers may themselves pause or close the consumer. They would then wait for themselves and
 * for each other until the timeout. So a handler that pauses does not wait for those that pause or
 * close, and one that closes does not wait for those that close. All other threads do wait, or they
 * would close the channel just before such a handler returns.
 *
 * <p>No thread waits for a handler that closes the {@code Messaging}, or that has called {@code
 * System.exit}, which waits for the shutdown hook that closes the consumer. The message of such a
 * handler is delivered again, unless it has called {@code ack()}.
 *
 * <p>An exit from a step of a handler's future, or from another thread for which a handler waits,
 * cannot be recognised. {@code close} then waits for its whole timeout.
 */
public final class HandlerWaits {
  private record WaitingHandler(Set<InboundDelivery> messages, boolean closes) {}

  private final ConsumerSettings settings;
  private final ConsumerState state;
  private final UnsettledDeliveries unsettled;
  private final RunningCalls calls;

  /** The messages of handlers for which no thread waits. Guarded by the consumer's lock. */
  private final Set<InboundDelivery> ignored = new HashSet<>();

  private final Set<InboundDelivery> exiting = new HashSet<>(); // those that stay ignored

  /** The handlers that are pausing or closing. Guarded by the consumer's lock. */
  private final Map<Thread, WaitingHandler> waiting = new HashMap<>();

  private volatile boolean abandoned;

  public HandlerWaits(ConsumerContext context, HeldMessages held, RunningCalls calls) {
    this.settings = context.settings();
    this.state = context.state();
    this.unsettled = held.unsettled();
    this.calls = calls;
  }

  /** Lets {@link #await} end as if its deadline had passed. */
  public void abandon() {
    abandoned = true;
  }

  /**
   * Waits until the handlers have finished, and until the broker has confirmed or rejected their
   * replies and publishes. An interrupt does not end the wait, because unacknowledged messages
   * would be redelivered and handled twice.
   *
   * @param deadline the {@link System#nanoTime} at which the wait ends
   * @param untilAcknowledged whether to also wait until all messages are settled. A pull consumer
   *     waits only for its retries and dead letters
   * @return false if the deadline has passed
   */
  public boolean await(long deadline, boolean untilAcknowledged) {
    boolean byHandler = addWaitingCaller(untilAcknowledged);
    try {
      return await(deadline, untilAcknowledged, byHandler);
    } finally {
      if (byHandler) {
        removeWaitingCaller();
      }
    }
  }

  /**
   * Like {@link #await}, for the paused consumers of a {@code Messaging}. The caller may be a
   * handler of any of them.
   */
  public static boolean awaitAll(List<HandlerWaits> all, long deadline) {
    List<HandlerWaits> own = all.stream().filter(each -> each.addWaitingCaller(false)).toList();
    try {
      boolean idle = true;
      for (HandlerWaits each : all) {
        idle &= each.await(deadline, false, !own.isEmpty());
      }
      return idle;
    } finally {
      own.forEach(HandlerWaits::removeWaitingCaller);
    }
  }

  private boolean await(long deadline, boolean untilAcknowledged, boolean byHandler) {
    boolean interrupted = false;
    BooleanSupplier done = () -> isDone(untilAcknowledged, byHandler);
    Runnable includeCaller = CallbackThread.excludeCallerFromFlush();
    try {
      while (true) {
        long nanos = Math.min(CallbackWaits.EXIT_CHECK_NANOS, deadline - System.nanoTime());
        try {
          if (awaitUntil(() -> abandoned || done.getAsBoolean(), nanos)) {
            return !abandoned || state.locked(done::getAsBoolean);
          }
        } catch (InterruptedException e) {
          interrupted = true;
        }
        if (nanos <= 0) {
          return false;
        }
        ignoreExitingHandlers();
      }
    } finally {
      includeCaller.run();
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private boolean awaitUntil(BooleanSupplier done, long nanos) throws InterruptedException {
    long deadline = System.nanoTime() + nanos;
    state.lock();
    try {
      while (!done.getAsBoolean()) {
        long left = deadline - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        state.awaitChange(Math.min(left, TimeUnit.MILLISECONDS.toNanos(50)));
      }
      return true;
    } finally {
      state.unlock();
    }
  }

  /** Returns whether a message is in this stage, except one whose handler is exiting the JVM. */
  boolean isAnyIn(Stage stage) {
    assert state.isLocked();
    return unsettled.count(stage) > exiting.stream().filter(d -> d.stage() == stage).count();
  }

  private void ignoreExitingHandlers() {
    for (Thread thread : state.locked(this::awaitedThreads)) {
      if (CallbackWaits.isExiting(thread)) {
        state.runLocked(
            () -> {
              exiting.addAll(messagesOf(thread));
              ignored.addAll(exiting);
            });
      }
    }
  }

  private Set<Thread> awaitedThreads() {
    Set<Thread> threads = new HashSet<>();
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      Thread thread = d.thread();
      if (d.inHandler() && thread != null && !ignored.contains(d)) {
        threads.add(thread);
      }
    }
    return threads;
  }

  private boolean isDone(boolean untilAcknowledged, boolean byHandler) {
    if (untilAcknowledged && settings.pulls()) {
      return unsettled.count(Stage.FAILED) == 0; // the application may never settle the others
    }
    Set<InboundDelivery> skipped = new HashSet<>(ignored);
    for (WaitingHandler each : waiting.values()) {
      if (byHandler && (each.closes || !untilAcknowledged)) {
        skipped.addAll(each.messages);
      }
    }
    return calls.messages() <= skipped.size()
        && unsettled.count(Stage.CONFIRMING) == 0
        && (!untilAcknowledged || unsettled.unacknowledged() <= countUnacknowledged(skipped));
  }

  /**
   * Waits while a condition holds. It is checked under the consumer's lock, at least every 50 ms.
   */
  void awaitWhile(BooleanSupplier condition) {
    try {
      while (!awaitUntil(() -> !condition.getAsBoolean(), CallbackWaits.EXIT_CHECK_NANOS)) {
        ignoreExitingHandlers();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * After a handler has called this method, {@link #await} does not wait for this handler. Returns
   * false if the caller is not a handler, or if it is already ignored.
   */
  public boolean ignoreCaller() {
    return setCallerIgnored(true);
  }

  public void stopIgnoringCaller() {
    boolean unused = setCallerIgnored(false);
  }

  /** Returns false if the caller is not a handler. */
  private boolean addWaitingCaller(boolean closes) {
    state.lock();
    try {
      Set<InboundDelivery> own = messagesOfCaller();
      if (!own.isEmpty()) {
        waiting.put(Thread.currentThread(), new WaitingHandler(own, closes));
        state.wakeWaitingThreads();
      }
      return !own.isEmpty();
    } finally {
      state.unlock();
    }
  }

  private void removeWaitingCaller() {
    state.runLocked(() -> waiting.remove(Thread.currentThread()));
  }

  private boolean setCallerIgnored(boolean ignore) {
    state.lock();
    try {
      state.wakeWaitingThreads();
      return ignore ? ignored.addAll(messagesOfCaller()) : ignored.removeAll(messagesOfCaller());
    } finally {
      state.unlock();
    }
  }

  /** An {@code ack()} that waits for confirms needs no handler, so it is not skipped. */
  private static long countUnacknowledged(Set<InboundDelivery> messages) {
    return messages.stream()
        .filter(d -> d.stage() != Stage.SETTLED_IN_HANDLER && !d.isBeingSettled())
        .count();
  }

  public boolean isCalledByHandler() {
    return !state.locked(this::messagesOfCaller).isEmpty();
  }

  private Set<InboundDelivery> messagesOfCaller() {
    return messagesOf(Thread.currentThread());
  }

  private Set<InboundDelivery> messagesOf(Thread thread) {
    Set<InboundDelivery> messages = new HashSet<>();
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      if (d.inHandler() && d.thread() == thread) {
        messages.add(d);
      }
    }
    return messages;
  }
}
