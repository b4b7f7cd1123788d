package io.floatvalve.rabbitmq.internal.subscription;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.prefetch.ChannelParts;
import io.floatvalve.rabbitmq.internal.prefetch.ConsumerCanceller;
import io.floatvalve.rabbitmq.internal.prefetch.OrderedPrefetch;
import io.floatvalve.rabbitmq.internal.prefetch.PendingAcks;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Closes the channel of a {@link QueueSubscription} so that a quorum queue loses neither its order
 * nor an acknowledgement. Deadlines are values of {@link System#nanoTime}.
 */
final class SubscriptionCloser {
  private static final long IDLE_NANOS = 200_000_000L;

  private final ChannelParts parts;
  private final ConsumerCanceller canceller;
  private final BooleanSupplier closed;
  private final boolean mayBeQuorum;

  // The lock of the subscription guards these fields.
  private boolean closing;
  private long received;
  private long lastActivityNanos = System.nanoTime() - IDLE_NANOS;

  SubscriptionCloser(ChannelParts parts, ConsumerCanceller canceller, BooleanSupplier closed) {
    this.parts = parts;
    this.canceller = canceller;
    this.closed = closed;
    this.mayBeQuorum = !parts.queue().classic() && !parts.queue().stream();
  }

  /** Must be called with the lock, after each delivery. */
  void received(long now) {
    received++;
    lastActivityNanos = now;
    if (closing) {
      parts.lock().notifyAll();
    }
  }

  /** Must be called with the lock if the broker may soon send messages. */
  void expectMessages() {
    lastActivityNanos = System.nanoTime();
  }

  /** Waits for the messages and acknowledgements that are on their way. */
  void prepare(@Nullable OrderedPrefetch ordered, long deadline) {
    synchronized (parts.lock()) {
      if (mayBeQuorum) {
        awaitIdle(deadline);
      }
      if (ordered == null) {
        return;
      }
      ordered.awaitComplete(deadline);
      parts.acks().flush(deadline);
      if (closed.getAsBoolean() || received < ConsumerCanceller.MAX_PENDING_COMMANDS) {
        return;
      }
    }
    runUntil(deadline, () -> PendingAcks.await(parts, deadline));
  }

  /**
   * Waits until no message can be on its way from the broker, or until there was no delivery or
   * acknowledgement for 200 ms. It does not wait for messages that come too slowly to fill the
   * prefetch in another 200 ms, because other consumers could handle them meanwhile.
   */
  private void awaitIdle(long deadline) {
    closing = true;
    long receivedBefore = received;
    long began = System.nanoTime();
    while (!closed.getAsBoolean() && !parts.switcher().isPrefetchExhausted()) {
      long now = System.nanoTime();
      if (now - began > IDLE_NANOS) {
        if (received - receivedBefore < parts.switcher().unusedPrefetch()) {
          return;
        }
        receivedBefore = received;
        began = now;
      }
      long nanos = Math.min(deadline - now, lastActivityNanos + IDLE_NANOS - now);
      if (nanos <= 0) {
        return;
      }
      try {
        parts.lock().wait(nanos / 1_000_000 + 1);
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        return;
      }
    }
  }

  void closeChannel(AmqpConnection connection, long deadline) {
    Threads.run("floatvalve-rabbit-guard", connection::abortIfWriteIsStuck);
    runUntil(
        deadline,
        () -> {
          if (mayBeQuorum && !parts.queue().ordered()) {
            canceller.cancelAll();
          }
          AmqpConnection.abort(parts.channel());
        });
  }

  private static void runUntil(long deadline, Runnable commands) {
    Threads.join(
        Threads.start("floatvalve-rabbit-close", commands),
        Duration.ofNanos(Math.max(0, deadline - System.nanoTime())));
  }
}
