package io.floatvalve.rabbitmq.internal.retry;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.internal.flow.MoveWindow;
import io.floatvalve.rabbitmq.internal.message.RepublishProperties;
import io.floatvalve.rabbitmq.internal.publish.RepublishFailure;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Returns retries from memory to their queue, by republishing each one and acknowledging the
 * original after the confirm. That is needed when the consumer closes, when another consumer should
 * take over, before the broker's consumer timeout, and when {@link RetrySearch} makes space for
 * retries that are due sooner. A plain requeue would be simpler, but it counts as a delivery, and
 * lets a TTL delete the message.
 *
 * <p>Each unconfirmed message becomes a duplicate if the application ends. So only one is
 * unconfirmed at first, and after a failure. Once it is confirmed, a {@link MoveWindow} decides.
 *
 * <p>If the retry queue does not accept the retries at close, the broker requeues them. They are
 * not published to the consumed queue instead, because a length limit there would drop other
 * messages.
 *
 * <p>The lock of the buffer guards this object.
 */
final class RetryMover {
  private static final Logger LOG = LoggerFactory.getLogger(RetryMover.class);
  private static final int USUAL_WINDOW = 256;
  private static final int MAX_FAILURES = 3;
  private static final long STALL_NANOS = 5_000_000_000L;

  /** Republishes a message to the retry queue. Does not wait. */
  interface Sender {
    void send(BasicProperties retry, byte[] body, RepublishFailure.Listener done);
  }

  private final String queue;
  private final RetryBuffer buffer;
  private final Sender republisher;
  private final Runnable onChange;
  private final Set<RetryMessage> planned = new LinkedHashSet<>();
  private @Nullable MoveWindow window; // null until a message is confirmed
  private int unconfirmed;
  private int failures;
  private long lastProgressNanos;

  RetryMover(String queue, RetryBuffer buffer, Sender republisher, Runnable onChange) {
    this.queue = queue;
    this.buffer = buffer;
    this.republisher = republisher;
    this.onChange = onChange;
  }

  /** Replaces the messages to move. Handlers can get them until they are republished. */
  void plan(List<RetryMessage> messages) {
    if (isIdle()) {
      window = null;
      failures = 0;
      lastProgressNanos = System.nanoTime();
    }
    planned.clear();
    planned.addAll(messages);
  }

  /** Passes the next messages to the sender, which does not block. */
  void republishNext() {
    while (unconfirmed < (window == null ? 1 : window.size()) && !planned.isEmpty()) {
      RetryMessage next = planned.iterator().next();
      planned.remove(next);
      if (buffer.reserve(next)) {
        unconfirmed++;
        long sentNanos = System.nanoTime();
        republisher.send(
            RepublishProperties.forMoveToEnd(next),
            next.body(),
            why -> finish(next, sentNanos, why));
      }
    }
  }

  private void finish(RetryMessage message, long sentNanos, @Nullable RepublishFailure failure) {
    synchronized (buffer) {
      unconfirmed--;
      if (failure == null) {
        lastProgressNanos = System.nanoTime();
        if (window == null) {
          window = new MoveWindow(USUAL_WINDOW, false, sentNanos);
        }
        window.record(lastProgressNanos, 1, lastProgressNanos - sentNanos, !planned.isEmpty());
        failures = 0;
        buffer.remove(message);
        message.channel.ack(message);
      } else {
        LOG.debug("Queue '{}': republishing a retry failed: {}", queue, failure.reason());
        buffer.release(message);
        window = null;
        if (unconfirmed == 0 && ++failures >= MAX_FAILURES) {
          planned.clear();
        }
      }
      onChange.run();
    }
  }

  boolean isIdle() {
    return unconfirmed == 0 && planned.isEmpty();
  }

  /** Returns whether confirms have stopped arriving, as they do during a memory alarm. */
  boolean isStalled() {
    return !isIdle() && System.nanoTime() - lastProgressNanos > STALL_NANOS;
  }

  int unconfirmed() {
    return unconfirmed;
  }
}
