package io.floatvalve.internal.consume;

import io.floatvalve.internal.consume.UnsettledDeliveries.Stage;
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
 * consumer.
 */
final class HandlerWaits {
  private final ConsumerEngine engine;
  private final UnsettledDeliveries unsettled;
  private final Condition changed;

  /** The messages of handlers for which no thread waits. Guarded by the engine's lock. */
  private final Set<InboundDelivery> ignored = new HashSet<>();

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
    engine.lock.lock();
    try {
      while (true) {
        if (isDone(untilAcknowledged)) {
          return true;
        }
        long nanos = deadline - System.nanoTime();
        if (nanos <= 0 || abandoned) {
          return false;
        }
        try {
          long unused = changed.awaitNanos(Math.min(nanos, TimeUnit.MILLISECONDS.toNanos(50)));
        } catch (InterruptedException e) {
          interrupted = true;
        }
      }
    } finally {
      engine.lock.unlock();
      if (ignoresCaller) {
        stopIgnoringCaller();
      }
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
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
    engine.lock.lock();
    try {
      while (condition.getAsBoolean()) {
        long unused = changed.awaitNanos(TimeUnit.MILLISECONDS.toNanos(50));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      engine.lock.unlock();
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
    Set<InboundDelivery> messages = new HashSet<>();
    for (InboundDelivery d = unsettled.oldest(); d != null; d = d.next()) {
      if (d.inHandler() && d.thread() == Thread.currentThread()) {
        messages.add(d);
      }
    }
    return messages;
  }
}
