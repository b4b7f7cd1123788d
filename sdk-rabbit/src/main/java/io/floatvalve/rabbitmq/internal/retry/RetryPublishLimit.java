package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.publish.RepublishFailure.Listener;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds back new retries until the consumer of the retry queue has enough prefetch to receive them.
 * Otherwise they would be ready messages in the queue while the prefetch is being raised, and a
 * length limit on the queue would drop them. Unacknowledged messages do not count against such a
 * limit.
 *
 * <p>A retry is published only while fewer are on their way than the unused prefetch allows. For
 * example, if 100 messages fail at once under a prefetch of 32, then 32 are published, and the
 * other 68 when the prefetch has grown. Nothing is held back if waiting would not help, for example
 * because the prefetch cannot grow. If confirmed retries do not arrive within half a second,
 * another instance has probably received them, and the limit is switched off permanently.
 *
 * <p>Thread-safe. No method waits.
 */
final class RetryPublishLimit {
  static final int UNLIMITED = Integer.MAX_VALUE;
  private static final long ARRIVAL_NANOS = 500_000_000L;

  private final Runnable onWaiting;

  // The lock of this object guards the following fields. It is not held during callbacks.
  private final Queue<Runnable> waiting = new ArrayDeque<>();
  private int unusedPrefetch;
  private long expected; // retries that were sent and have not arrived at the consumer
  private long received;
  private int unconfirmed;
  private long lastConfirmNanos = System.nanoTime() - ARRIVAL_NANOS;
  private boolean disabled;

  RetryPublishLimit(Runnable onWaiting) {
    this.onWaiting = onWaiting;
  }

  /** Calls {@code publish} as soon as the consumer can receive the retry. */
  void send(Consumer<Listener> publish, Listener done) {
    Listener counting =
        failure -> {
          countOutcome(failure == null);
          done.done(failure);
        };
    Runnable retry = () -> publish.accept(counting);
    if (admitOrQueue(retry)) {
      retry.run();
    } else {
      onWaiting.run();
    }
  }

  private synchronized boolean admitOrQueue(Runnable retry) {
    if (waiting.isEmpty() && admit()) {
      return true;
    }
    waiting.add(retry);
    return false;
  }

  private synchronized boolean admit() {
    if (!disabled && expected >= unusedPrefetch) {
      return false;
    }
    expected++;
    unconfirmed++;
    return true;
  }

  /** Notes the state of the consumer. Returns whether retries wait. */
  synchronized boolean update(int unused, long receivedSoFar) {
    unusedPrefetch = unused;
    expected = Math.max(0, expected - (receivedSoFar - received));
    received = receivedSoFar;
    // Confirmed retries that do not arrive went to another process, whose prefetch is unknown.
    disabled |=
        unused > 0
            && expected > 0
            && unconfirmed == 0
            && System.nanoTime() - lastConfirmNanos > ARRIVAL_NANOS;
    return !waiting.isEmpty();
  }

  /** Returns whether retries wait, although the broker confirms those before them. */
  synchronized boolean needsHigherPrefetch() {
    return !waiting.isEmpty() && System.nanoTime() - lastConfirmNanos < ARRIVAL_NANOS;
  }

  void sendWaiting() {
    for (Runnable retry = nextAdmitted(); retry != null; retry = nextAdmitted()) {
      retry.run();
    }
  }

  private synchronized @Nullable Runnable nextAdmitted() {
    return !waiting.isEmpty() && admit() ? waiting.remove() : null;
  }

  /** Sends all retries at once from now on. */
  void disable() {
    synchronized (this) {
      disabled = true;
    }
    sendWaiting();
  }

  private synchronized void countOutcome(boolean stored) {
    unconfirmed--;
    lastConfirmNanos = System.nanoTime();
    if (!stored && expected > 0) {
      expected--;
    }
  }
}
