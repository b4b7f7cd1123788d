package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Lowers the prefetch of a retry queue that has other consumers, so that due retries go to an
 * instance that has a free handler. {@link RetryPrefetch} alone would let one instance hold all of
 * them. After a change of the prefetch, the retries that were received before it are moved to the
 * end of the queue, where the other consumers get them.
 *
 * <p>The engine sets the wanted number of due retries: one for each handler, plus those that should
 * wait for a handler. If the queue has other consumers, three rules apply:
 *
 * <ul>
 *   <li>If the prefetch is used up, and at least half of it by due retries, it does not grow beyond
 *       the wanted number.
 *   <li>If more than the wanted number of due retries have waited for over a second, and the
 *       prefetch is more than twice that number, it falls to the wanted number.
 *   <li>The prefetch is 0 while the consumer is paused. It is also 0 while the consumer is too busy
 *       to take due retries, if its configured prefetch is no higher than its number of handlers.
 * </ul>
 *
 * <p>For example, a worker with {@code prefetch(1)} is in a long job when 20 retries become due.
 * After a second or two, it unsubscribes, and the other workers receive all 20. It subscribes again
 * when it is idle, or when it is the last consumer. Nothing is lowered if a known policy can delete
 * what waits in the queue.
 *
 * <p>A quorum queue counts a cancelled consumer until its messages are acknowledged. While a
 * handler has such a message, the count does not show whether there are other consumers, so the
 * last result stays in use. A worker whose long job is itself a retry may therefore not notice a
 * new worker until that job ends. Retries can also be late if all workers have a backlog, because
 * only the last one stays subscribed.
 *
 * <p>The public methods may be called by any thread.
 */
public final class SharedRetryPrefetch {
  private final Supplier<@Nullable Answer> others;
  private volatile BooleanSupplier mayDropWaiting = () -> false;
  private volatile int wanted = RetryPrefetch.MAX;
  private volatile boolean paused;
  private volatile boolean prefetchesNothing;
  private volatile boolean idle;
  private volatile boolean shared; // by the last count of the consumers that was not in doubt

  // The lock of the buffer guards these fields.
  private boolean hasExcess;
  private boolean busy;

  /** {@code others} says whether the queue has other consumers; null until they are counted. */
  SharedRetryPrefetch(Supplier<@Nullable Answer> others) {
    this.others = others;
  }

  /** Sets the test for a known policy that can delete what waits in the retry queue. */
  public void keepAllWhile(BooleanSupplier mayDropWaiting) {
    this.mayDropWaiting = mayDropWaiting;
  }

  /** Sets how many due retries are wanted, including those in handlers. */
  public void want(int messages) {
    wanted = Math.min(RetryPrefetch.MAX, messages);
  }

  public void setPaused(boolean paused) {
    this.paused = paused;
  }

  /** Sets whether the consumer's limit leaves no message to wait for a handler. */
  public void setPrefetchesNothing(boolean prefetchesNothing) {
    this.prefetchesNothing = prefetchesNothing;
  }

  /** Sets whether the last poll of the engine has found no message. */
  public void setIdle(boolean idle) {
    if (this.idle != idle) {
      this.idle = idle;
    }
  }

  /**
   * Must be called about once a second.
   *
   * @param overdue how many due retries have waited for a handler for more than a second
   * @param anyPolled whether the engine has polled a retry since the last call
   */
  void measure(int overdue, boolean anyPolled) {
    hasExcess = overdue > wanted;
    if (overdue > 0 && !anyPolled) {
      busy = true;
      idle = false; // the application of a pull consumer may have stopped polling
    } else if (idle) {
      // Not after each job: busy consumers would pass the retries around, and none would start one.
      busy = false;
    }
  }

  public boolean isShared() {
    return shared;
  }

  /**
   * Returns the prefetch to use; 0 for no consumer.
   *
   * @param alone the prefetch without other consumers
   * @param current the present prefetch
   * @param fullOfDue whether that is used up, and mostly by due retries. More would not help then
   */
  int prefetch(int alone, int current, boolean fullOfDue) {
    boolean wantsNone = paused || (busy && prefetchesNothing);
    boolean tooHigh = hasExcess && current > 2 * wanted;
    boolean needlessRaise = alone > current && fullOfDue;
    if (!wantsNone && !tooHigh && !needlessRaise) {
      return alone;
    }
    Answer answer = mayDropWaiting.getAsBoolean() ? Answer.NO : others.get();
    if (answer == Answer.YES || answer == Answer.NO) {
      shared = answer == Answer.YES;
    }
    if (answer == null && (shared || needlessRaise)) {
      return Math.min(alone, current);
    }
    if (!shared) {
      return alone;
    }
    return wantsNone ? 0 : Math.min(alone, tooHigh || wanted >= 2 * current ? wanted : current);
  }
}
