package io.floatvalve.rabbitmq.internal.subscription;

import io.floatvalve.rabbitmq.internal.connection.AmqpConnection;
import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.io.IOException;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Finds out whether a queue has consumers beside those of one channel. Thread-safe. */
final class OtherConsumers {
  private static final Logger LOG = LoggerFactory.getLogger(OtherConsumers.class);
  private static final long INTERVAL_NANOS = 1_000_000_000L;

  private final AmqpConnection connection;
  private final String queue;
  private final IntSupplier own;

  // The lock of this object guards the following fields.
  private boolean asking;
  private boolean found;
  private long answeredNanos = System.nanoTime() - INTERVAL_NANOS;

  OtherConsumers(AmqpConnection connection, String queue, IntSupplier own) {
    this.connection = connection;
    this.queue = queue;
    this.own = own;
  }

  /** Returns false without a recent answer. Asks the broker in the background. */
  synchronized boolean exist() {
    long age = System.nanoTime() - answeredNanos;
    if (!asking && age >= INTERVAL_NANOS) {
      Threads.start("floatvalve-rabbit-consumers", () -> answered(ask()));
      asking = true;
    }
    return found && age < 3 * INTERVAL_NANOS;
  }

  private boolean ask() {
    try {
      int ownBefore = own.getAsInt();
      long all = connection.onNewChannel(c -> c.consumerCount(queue));
      return all > Math.max(ownBefore, own.getAsInt());
    } catch (IOException | RuntimeException e) {
      LOG.debug("counting the consumers of {} failed", queue, e);
      return false;
    }
  }

  private synchronized void answered(boolean others) {
    asking = false;
    found = others;
    answeredNanos = System.nanoTime();
  }
}
