package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.message.CopyProperties;
import io.floatvalve.rabbitmq.internal.message.ReceivedMessage;
import io.floatvalve.rabbitmq.internal.subscription.QueueSubscription;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * Polls the consumed queue, in which an earlier release may have stored retries. Moves those that
 * are not due to the retry queue. If that fails, they are handled early. Thread-safe.
 */
public final class ReturnedRetries {
  private final QueueSubscription source;
  private final @Nullable RetrySubscription retries;
  private final Queue<ReceivedMessage> refused = new ConcurrentLinkedQueue<>();
  private int unconfirmed; // guarded by the lock of this object

  public ReturnedRetries(QueueSubscription source, @Nullable RetrySubscription retries) {
    this.source = source;
    this.retries = retries;
  }

  /** Returns the next message for a handler, or null. Never waits for the broker. */
  public @Nullable ReceivedMessage poll() {
    ReceivedMessage next = refused.poll();
    if (next != null) {
      return next;
    }
    next = source.poll();
    while (retries != null
        && next != null
        && next.isRetry()
        && next.waitMillis(System.currentTimeMillis()) > 0) {
      move(next, retries);
      next = source.poll();
    }
    return next;
  }

  public int waiting() {
    return source.waiting() + refused.size();
  }

  private void move(ReceivedMessage message, RetrySubscription to) {
    count(1);
    to.publishCopy(
        CopyProperties.forMoveToEnd(message),
        message.body(),
        failure -> {
          if (failure == null) {
            source.ack(message);
          } else {
            refused.add(message); // the engine's timer notices waiting messages
          }
          count(-1);
        });
  }

  private synchronized void count(int copies) {
    unconfirmed += copies;
    notifyAll();
  }

  /** Returns how many copies were not confirmed before this {@link System#nanoTime}. */
  public synchronized int flush(long deadline) {
    Threads.await(this, () -> unconfirmed == 0, deadline);
    return unconfirmed;
  }
}
