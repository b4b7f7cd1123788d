package io.floatvalve.rabbitmq.internal.prefetch;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import io.floatvalve.rabbitmq.internal.topology.QueueProperties.Answer;
import java.io.IOException;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds out whether a queue has other consumers than those of one channel. Requeuing messages, or
 * unsubscribing in a pause, helps only if somebody else can take over.
 *
 * <p>It compares the broker's count of consumers with the number of this channel's own. The broker
 * is asked in the background, only on demand and at most twice a second, and a result is valid for
 * 3 seconds. Thread-safe.
 */
public final class OtherConsumers {
  private static final Logger LOG = LoggerFactory.getLogger(OtherConsumers.class);

  /** The number of the own consumers while it is in doubt. */
  public static final int UNSURE = Integer.MAX_VALUE;

  /** How long a quorum queue may still count a cancelled consumer whose messages are settled. */
  public static final long COUNT_LAG_NANOS = 1_000_000_000L;

  private static final long INTERVAL_NANOS = 500_000_000L;
  private static final long VALID_NANOS = 3_000_000_000L;

  private final AmqpConnection connection;
  private final String queue;
  private final IntSupplier own;
  private final Runnable onAnswer;

  // The lock of this object guards the following fields.
  private boolean asking;
  private Answer answer = Answer.UNKNOWN;
  private long answeredNanos = System.nanoTime() - VALID_NANOS;
  private long nextQuestionNanos = System.nanoTime();

  /** {@code own} and {@code onAnswer} are called on another thread, which holds no lock. */
  public OtherConsumers(
      AmqpConnection connection, String queue, IntSupplier own, Runnable onAnswer) {
    this.connection = connection;
    this.queue = queue;
    this.own = own;
    this.onAnswer = onAnswer;
  }

  /** Returns null without a recent answer. Asks the broker in the background. */
  public synchronized @Nullable Answer exist() {
    long now = System.nanoTime();
    if (!asking && now - nextQuestionNanos >= 0) {
      Threads.run("floatvalve-rabbit-consumers", () -> answered(ask()));
      asking = true;
    }
    return now - answeredNanos < VALID_NANOS ? answer : null;
  }

  private Answer ask() {
    try {
      int ownBefore = own.getAsInt();
      long all = connection.onSpareChannel(c -> c.consumerCount(queue));
      int ours = Math.max(ownBefore, own.getAsInt());
      return ours == UNSURE ? Answer.UNKNOWN : all > ours ? Answer.YES : Answer.NO;
    } catch (IOException | RuntimeException e) {
      LOG.debug("counting the consumers of {} failed", queue, e);
      return Answer.UNKNOWN;
    }
  }

  /** Two paused consumers ask at different times, or each would keep leaving for the other. */
  private void answered(Answer others) {
    synchronized (this) {
      asking = false;
      answer = others;
      answeredNanos = System.nanoTime();
      nextQuestionNanos =
          answeredNanos + INTERVAL_NANOS + ThreadLocalRandom.current().nextLong(INTERVAL_NANOS);
    }
    onAnswer.run();
  }
}
