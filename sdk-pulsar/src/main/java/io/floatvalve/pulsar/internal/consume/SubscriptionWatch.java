package io.floatvalve.pulsar.internal.consume;

import io.floatvalve.Health;
import io.floatvalve.internal.spi.BrokerException.Kind;
import io.floatvalve.internal.spi.ReceiveLink.Listener;
import io.floatvalve.pulsar.internal.client.Failures;
import io.floatvalve.pulsar.internal.partition.PartitionConsumer;
import io.floatvalve.pulsar.internal.partition.Partitions;
import io.floatvalve.pulsar.internal.partition.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks 20 times a second whether the consumers of a subscription are connected, because Pulsar's
 * client does not report lost connections. Also searches for new partitions, by default once a
 * minute.
 */
final class SubscriptionWatch {
  private static final Logger LOG = LoggerFactory.getLogger(SubscriptionWatch.class);
  private static final long CHECK_MILLIS = 50;
  private static final long ASK_BROKER_AFTER_NANOS = TimeUnit.SECONDS.toNanos(2);
  // The partitions of one connection do not reconnect at the same moment.
  private static final long PARTIAL_OUTAGE_AFTER_NANOS = TimeUnit.SECONDS.toNanos(2);

  private final Subscription subscription;
  private final Partitions partitions;
  private final Listener listener;
  private final Runnable afterCheck;
  private final Consumer<String> onClosed;
  private final AtomicBoolean searching = new AtomicBoolean();
  private volatile boolean connected = true; // to all partitions
  private volatile List<String> unavailable = List.of(); // empty unless other partitions work
  private volatile boolean cancelled;
  private volatile @Nullable ScheduledFuture<?> checking;
  private long nextSearchNanos; // used by one thread only
  private boolean lossReported; // used by one thread only
  private long allOrNoneUpNanos; // used by one thread only
  private long disconnectedNanos; // used by one thread only

  /**
   * Creates a watch that is not started.
   *
   * @param afterCheck called after each check that found no closed consumer
   * @param onClosed called with the reason if Pulsar's client has closed a consumer, or if the
   *     broker refuses to reconnect it
   */
  SubscriptionWatch(
      Subscription subscription,
      Partitions partitions,
      Listener listener,
      Runnable afterCheck,
      Consumer<String> onClosed) {
    this.subscription = subscription;
    this.partitions = partitions;
    this.listener = listener;
    this.afterCheck = afterCheck;
    this.onClosed = onClosed;
  }

  void start(ScheduledExecutorService scheduler) {
    nextSearchNanos = System.nanoTime() + subscription.partitionSearchInterval().toNanos();
    allOrNoneUpNanos = System.nanoTime();
    checking =
        scheduler.scheduleWithFixedDelay(
            this::checkConnectionsAndPartitions, CHECK_MILLIS, CHECK_MILLIS, TimeUnit.MILLISECONDS);
  }

  void cancel() {
    cancelled = true;
    ScheduledFuture<?> task = checking;
    if (task != null) {
      task.cancel(false);
    }
  }

  boolean isConnected() {
    return connected;
  }

  Optional<Health.Finding> finding() {
    List<String> names = unavailable;
    return names.stream()
        .findFirst()
        .map(
            first ->
                new Health.Finding(
                    "partition-unavailable",
                    first,
                    "no connection to " + String.join(", ", names) + ", although a broker answers",
                    "check the broker that owns it, and look for errors of Pulsar's client in the log"));
  }

  private void checkConnectionsAndPartitions() {
    if (cancelled) {
      return;
    }
    try {
      long now = System.nanoTime();
      if (checkConnections(now)) {
        afterCheck.run();
        if (now - nextSearchNanos >= 0) {
          nextSearchNanos = now + subscription.partitionSearchInterval().toNanos();
          addPartitions();
        }
      }
    } catch (RuntimeException e) {
      LOG.error("Checking subscription '{}' failed", subscription.name(), e);
    }
  }

  /** Checks all connections. Returns false if Pulsar's client has closed a consumer. */
  private boolean checkConnections(long now) {
    List<String> down = new ArrayList<>();
    boolean any = false;
    String lost = null;
    for (PartitionConsumer each : partitions.all()) {
      String reason = each.checkConnection(now);
      lost = lost == null ? reason : lost;
      String closeReason = each.closeReason();
      if (closeReason != null) {
        onClosed.accept(closeReason);
        return false;
      }
      if (each.isUp()) {
        any |= !each.isRetryTopic();
      } else {
        down.add(each.topic());
      }
    }
    boolean all = down.isEmpty();
    if (all || !any) {
      allOrNoneUpNanos = now;
    }
    boolean partly = now - allOrNoneUpNanos >= PARTIAL_OUTAGE_AFTER_NANOS;
    unavailable = partly ? down : List.of();
    if (connected && (lost != null || !all)) {
      connected = false;
      disconnectedNanos = now;
    }
    if (!partly && !lossReported && (lost != null || !all)) {
      lossReported = true;
      listener.disconnected(lost == null ? "connection lost" : lost);
    }
    if (!connected && !all && now - disconnectedNanos >= ASK_BROKER_AFTER_NANOS) {
      disconnectedNanos = now;
      findOutWhyReconnectingFails();
    }
    if ((!connected && all) || (lossReported && partly)) {
      connected = all;
      lossReported = false;
      listener.reconnected();
    }
    return true;
  }

  /**
   * Sends a request to the broker, to find out whether it refuses new connections. Pulsar's client
   * reports only that the connection was lost.
   */
  private void findOutWhyReconnectingFails() {
    var unused =
        subscription
            .partitions(false)
            .whenComplete(
                (topics, failure) -> {
                  Throwable cause = failure == null ? null : Failures.cause(failure);
                  if (cause != null
                      && Failures.openFailureKind(cause) == Kind.REFUSED
                      && !cancelled) {
                    onClosed.accept(Failures.describe(cause));
                  }
                });
  }

  /** Subscribes to partitions that were added to the topics since the last search. */
  private void addPartitions() {
    if (!searching.compareAndSet(false, true)) {
      return;
    }
    var unused =
        subscription
            .partitions(false)
            .thenCompose(partitions::add)
            .whenComplete(
                (nothing, failure) -> {
                  searching.set(false);
                  if (failure != null) {
                    LOG.debug(
                        "searching for new partitions failed: {}",
                        Failures.describe(Failures.cause(failure)));
                  }
                });
  }
}
