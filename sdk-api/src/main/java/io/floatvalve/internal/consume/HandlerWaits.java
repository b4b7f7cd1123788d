package io.floatvalve.internal.consume;

import io.floatvalve.internal.consume.UnsettledDeliveries.Stage;
import io.floatvalve.internal.util.CallbackWaits;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.function.BooleanSupplier;

/**
 * Lets a thread wait until the running handlers of a consumer have finished, before the consumer
 * counts as paused or its channel is closed.
 *
 * <p>A handler may itself pause or close the consumer. It would then wait for itself until the
 * timeout, so {@link #await} ignores a handler while that handler is pausing or closing the
 * consumer. It also ignores one that has called {@code System.exit}, which waits for the shutdown
 * hook that closes the consumer.
 */
final class HandlerWaits {
  private final ConsumerEngine engine;
  private final UnsettledDeliveries unsettled;
  private final Condition changed;

  /** The messages of handlers for which no thread waits. Guarded by the engine's lock. */
  private final Set<InboundDelivery> ignored = new HashSet<>();

  private final Set<InboundDelivery> exiting = new HashSet<>(); // those that stay ignored
  private volatile boolean abandoned;

  HandlerWaits(ConsumerEngine engine, UnsettledDeliveries unsettled) {
    this.engine = engine;
    this.unsettled = unsettled;
    this.changed = engine.lock.newCondition();
  }

  /** Lets {@link #await} end as if its deadline had passed. */
  void abandon() {
    abandoned = true;
  }

  /** Must be called when a handler has finished or a message was settled. */
  void wakeWaitingThreads() {
    assert engine.lock.isHeldByCurrentThread();
    changed.signalAll();
  }

  /**
   * Waits until all handlers have finished, except those that are pausing or closing the consumer,
   * and until the broker has confirmed or rejected their replies. An interrupt does not end the
   * wait, because unacknowledged messages would be redelivered and handled twice.
   *
   * @param deadline the {@link System#nanoTime} at which the wait ends
   * @param untilAcknowledged whether to also wait until all messages are settled. A pull consumer
   *     waits only for its retries and dead letters
   * @return false if the deadline has passed
   */
  boolean await(long deadline, boolean untilAcknowledged) {
    boolean interrupted = false;
    boolean ignoresCaller = ignoreCaller();
    try {
      while (true) {
        long nanos = Math.min(CallbackWaits.EXIT_CHECK_NANOS, deadline - System.nanoTime());
        try {
          if (awaitUntil(() -> abandoned || isDone(untilAcknowledged), nanos)) {
            return !abandoned || engine.locked(() -> isDone(untilAcknowledged));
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
      if (ignoresCaller) {
        stopIgnoringCaller();
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  private boolean awaitUntil(BooleanSupplier done, long nanos) throws InterruptedException {
    long deadline = System.nanoTime() + nanos;
    engine.lock.lock();
    try {
      while (!done.getAsBoolean()) {
        long left = deadline - System.nanoTime();
        if (left <= 0) {
          return false;
        }
        long unused = changed.awaitNanos(Math.min(left, TimeUnit.MILLISECONDS.toNanos(50)));
      }
      return true;
    } finally {
      engine.lock.unlock();
    }
  }

  /** Returns how many messages stay in this stage, because their handlers are exiting the JVM. */
  long countExiting(Stage stage) {
    assert engine.lock.isHeldByCurrentThread();
    return exiting.stream().filter(d -> d.stage() == stage).count();
  }

  private void ignoreExitingHandlers() {
    for (Thread thread : engine.locked(this::awaitedThreads)) {
      if (CallbackWaits.isExiting(thread)) {
        engine.runLocked(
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

  private boolean isDone(boolean untilAcknowledged) {
    if (untilAcknowledged && engine.isPullConsumer()) {
      return unsettled.count(Stage.FAILED) == 0; // the application may never settle the others
    }
    ConsumerEngine.Receiver current = engine.receiver();
    return (current == null || current.inHandlers() <= ignored.size())
        && unsettled.count(Stage.REPLYING) == 0
        && (!untilAcknowledged || unsettled.unacknowledged() <= ignoredUnacknowledged());
  }

  /** Waits while a condition holds. It is checked under the engine's lock, at least every 50 ms. */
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
  boolean ignoreCaller() {
    return setCallerIgnored(true);
  }

  void stopIgnoringCaller() {
    boolean unused = setCallerIgnored(false);
  }

  private boolean setCallerIgnored(boolean ignore) {
    engine.lock.lock();
    try {
      changed.signalAll();
      return ignore ? ignored.addAll(messagesOfCaller()) : ignored.removeAll(messagesOfCaller());
    } finally {
      engine.lock.unlock();
    }
  }

  private long ignoredUnacknowledged() {
    return ignored.stream().filter(d -> d.stage() != Stage.SETTLED_IN_HANDLER).count();
  }

  boolean isCalledByHandler() {
    return !engine.locked(this::messagesOfCaller).isEmpty();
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
