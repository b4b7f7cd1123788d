package io.floatvalve.internal;

import io.floatvalve.internal.base.Daemons;
import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.BrokerStatisticsReader;
import io.floatvalve.internal.spi.Address;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refreshes the statistics from the broker's management API in the background, but only while the
 * application uses them. {@code health}, {@code explain} and {@code metrics} must not wait for the
 * network, so the statistics have to be fetched in advance. An application that never calls these
 * methods should cause no requests for them.
 *
 * <p>The first call has no statistics, and starts polling every 5 seconds. Polling continues for 10
 * minutes after the last call, or for twice the longest gap between two calls if that is longer, up
 * to a day. For example, a probe that runs every 15 minutes has no statistics at its second call
 * either, but then keeps polling going for 30.
 *
 * <p>Policies are read regardless of this class, because they decide whether a consumer can safely
 * requeue or retry a message. On RabbitMQ, that takes two requests every 30 seconds for a consumer
 * with a retry queue.
 *
 * <p>Thread-safe.
 */
final class StatisticsPolling implements BrokerStatisticsReader {
  /** RabbitMQ collects its statistics at this interval, so more requests would add little. */
  static final Duration INTERVAL = Duration.ofSeconds(5);

  private static final Logger LOG = LoggerFactory.getLogger(StatisticsPolling.class);
  private static final long MIN_LEASE_NANOS = Duration.ofMinutes(10).toNanos();
  private static final long MAX_LEASE_NANOS = Duration.ofDays(1).toNanos();

  private final Runnable readAll;
  private final Duration interval;
  private final LongSupplier nanoTime;
  private volatile @Nullable BrokerStatisticsReader reader;

  // Guarded by the lock of this object.
  private long usedNanos;
  private long leaseNanos; // how long polling continues after a use; 0 before the first one
  private @Nullable Thread poller;
  private boolean closed;

  /**
   * Starts nothing before the first use.
   *
   * @param readAll reads all statistics that health checks and metrics need, which requests newer
   *     ones
   */
  StatisticsPolling(Runnable readAll, Duration interval, LongSupplier nanoTime) {
    this.readAll = readAll;
    this.interval = interval;
    this.nanoTime = nanoTime;
  }

  void use(BrokerStatisticsReader newReader) {
    reader = newReader;
  }

  /** Must be called when the application asks for the health, an explanation or the metrics. */
  synchronized void recordUse() {
    if (reader == null || closed) {
      return;
    }
    long now = nanoTime.getAsLong();
    // Polling outlasts the longest gap between two uses, so that a rare probe is served too.
    long gap = leaseNanos == 0 ? 0 : now - usedNanos;
    leaseNanos =
        Math.min(MAX_LEASE_NANOS, Math.max(Math.max(MIN_LEASE_NANOS, leaseNanos), 2 * gap));
    usedNanos = now;
    if (poller == null) {
      Thread thread = Daemons.named("floatvalve-statistics", this::poll);
      thread.start();
      poller = thread;
    }
  }

  /** Returns whether there is a management API that must not get requests now. */
  synchronized boolean isSuspended() {
    return reader != null
        && (closed || leaseNanos == 0 || nanoTime.getAsLong() - usedNanos > leaseNanos);
  }

  @Override
  public Optional<BrokerStatistics> of(
      List<Address> addresses, @Nullable String group, String name) {
    BrokerStatisticsReader api = reader;
    if (api == null) {
      return Optional.empty();
    }
    return isSuspended()
        ? Optional.of(BrokerStatistics.unavailable("read only if health or metrics are asked for"))
        : api.of(addresses, group, name);
  }

  private void poll() {
    while (awaitTurn()) {
      try {
        readAll.run();
      } catch (Throwable e) { // such as an OutOfMemoryError; the next turn may succeed
        LOG.warn(
            "Cannot refresh the statistics of the broker, so health and metrics may be incomplete."
                + " Floatvalve keeps trying",
            e);
      }
    }
  }

  private boolean awaitTurn() {
    boolean interrupted = false;
    try {
      Thread.sleep(interval.toMillis());
    } catch (InterruptedException e) {
      interrupted = true;
    }
    synchronized (this) {
      if (interrupted || isSuspended()) {
        poller = null;
      }
      return poller != null;
    }
  }

  synchronized void close() {
    closed = true;
    if (poller != null) {
      poller.interrupt();
    }
  }
}
