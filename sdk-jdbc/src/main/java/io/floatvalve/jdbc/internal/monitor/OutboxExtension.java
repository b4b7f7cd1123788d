package io.floatvalve.jdbc.internal.monitor;

import io.floatvalve.MessagingException;
import io.floatvalve.internal.Extension;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.metrics.MetricList;
import io.floatvalve.jdbc.internal.inbox.Duplicates;
import io.floatvalve.jdbc.internal.relay.Relay;
import io.floatvalve.jdbc.internal.relay.RouteWorker;
import io.floatvalve.jdbc.internal.table.Backlog;
import io.floatvalve.jdbc.internal.table.InboxTable;
import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Route;
import io.floatvalve.jdbc.internal.table.Sql;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Joins an outbox to the health, the metrics and the life of its {@code Messaging}. Statements run
 * on threads of the outbox, because a pool or a driver can block for longer than a caller may wait.
 * Thread-safe.
 */
public final class OutboxExtension implements Extension {
  private static final Logger LOG = LoggerFactory.getLogger("io.floatvalve.jdbc");
  private static final long TEST_WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final OutboxTable table;
  private final InboxTable inbox;
  private final Relay relay;
  private final Monitor monitor;
  private final Duplicates duplicates;
  private final Executor threads;
  private final AtomicBoolean closing = new AtomicBoolean();
  private final CompletableFuture<Boolean> closed = new CompletableFuture<>();

  public OutboxExtension(
      OutboxTable table,
      InboxTable inbox,
      Relay relay,
      Monitor monitor,
      Duplicates duplicates,
      Executor threads) {
    this.table = table;
    this.inbox = inbox;
    this.relay = relay;
    this.monitor = monitor;
    this.duplicates = duplicates;
    this.threads = threads;
  }

  public void start() {
    relay.start();
    threads.execute(monitor);
  }

  @Override
  public Explanation explain() {
    return monitor.status().explain();
  }

  /**
   * Only a log has {@code outbox-waited}. It marks waits that are no trouble, such as a takeover,
   * because the report would take their time without confirms for an outage of the broker.
   */
  @Override
  public Map<String, Set<String>> findingCodes() {
    Collection<RouteWorker> workers = relay.workers();
    Map<Long, String> names = new HashMap<>();
    workers.forEach(each -> names.put(each.route().id(), each.publisher().name()));
    Map<String, Set<String>> codes = monitor.status().codes(names);
    for (RouteWorker each : workers) {
      if (each.publisher().hasRelayedLate()) {
        codes.putIfAbsent(each.publisher().name(), Set.of("outbox-waited"));
      }
    }
    return codes;
  }

  @Override
  public void addMetrics(MetricList list) {
    OutboxStatus status = monitor.status();
    Map<String, Backlog> backlogs = new HashMap<>();
    relay.ownRoutes().forEach(route -> backlogs.put(route.destination(), Backlog.empty(route)));
    status.routes().stream()
        .filter(RouteStatus::ofThisBroker)
        .forEach(each -> backlogs.put(each.backlog().route().destination(), each.backlog()));
    double known = status.databaseFailure() == null ? 1 : Double.NaN;
    backlogs.forEach(
        (destination, backlog) -> {
          String[] tags = {"destination", destination};
          list.gauge("floatvalve.outbox.rows", known * backlog.rows(), tags);
          list.gauge("floatvalve.outbox.failing", known * backlog.failedRows(), tags);
          list.gauge(
              "floatvalve.outbox.oldest.seconds", known * backlog.oldest().toMillis() / 1e3, tags);
        });
    duplicates.forEach(
        (consumer, count) ->
            list.counter("floatvalve.inbox.duplicates", count, "consumer", consumer));
  }

  /** A tenth of the time is kept for deleting the last rows and giving up the leases. */
  @Override
  public boolean closeWithin(Duration timeout) {
    long nanos = timeout.toNanos();
    if (closing.getAndSet(true)) {
      return closed.copy().completeOnTimeout(false, nanos, TimeUnit.NANOSECONDS).join();
    }
    long start = System.nanoTime();
    boolean reachable = monitor.status().databaseFailure() == null || answersWithin(nanos / 10);
    monitor.stop();
    long sending = nanos - nanos / 10;
    boolean sent =
        reachable
            && inBackground(() -> relay.awaitSent(start + sending), sending)
                .exceptionally(error -> false)
                .join();
    CompletableFuture<?> stopped = relay.stop();
    long left = reachable ? Math.max(0, nanos - (System.nanoTime() - start)) : 0;
    var unused = stopped.copy().completeOnTimeout(null, left, TimeUnit.NANOSECONDS).join();
    relay.closePublishers();
    if (!sent) {
      LOG.warn(
          "The outbox is closed, and may still have rows. Another instance or the next start sends them");
    }
    closed.complete(sent);
    return sent;
  }

  private boolean answersWithin(long nanos) {
    return inBackground(() -> table.routes().isEmpty(), nanos)
        .handle((empty, error) -> error == null)
        .join();
  }

  @Override
  public void skipDelays() {
    boolean unused =
        forTest(
            () -> {
              awaitRounds(); // a row that has just failed gets its delay only afterwards
              for (Route each : relay.ownRoutes()) {
                table.retryNow(each.id());
              }
              return true;
            });
  }

  @Override
  public boolean isIdle() {
    return forTest(relay::isIdle);
  }

  @Override
  public void reset() {
    boolean unused =
        forTest(
            () -> {
              for (Route each : relay.ownRoutes()) {
                table.deleteAll(each.id());
              }
              inbox.deleteAll();
              awaitRounds(); // they may still have rows in memory
              monitor.forget();
              return true;
            });
  }

  /** Leaves half of the time to the statements, in case the application never stops publishing. */
  private void awaitRounds() throws InterruptedException {
    long deadline = System.nanoTime() + TEST_WAIT_NANOS / 2;
    while (relay.isRunning() && deadline - System.nanoTime() > 0) {
      Thread.sleep(1);
    }
  }

  private boolean forTest(Callable<Boolean> statements) {
    try {
      return closing.get() || inBackground(statements, TEST_WAIT_NANOS).join();
    } catch (CompletionException e) {
      Throwable cause = Objects.requireNonNullElse(e.getCause(), e);
      throw new MessagingException(
          "The outbox cannot use its database: " + Sql.describe(cause), cause);
    }
  }

  private CompletableFuture<Boolean> inBackground(Callable<Boolean> task, long timeoutNanos) {
    return CompletableFuture.supplyAsync(
            () -> {
              try {
                return task.call();
              } catch (Exception e) {
                throw new CompletionException(e);
              }
            },
            threads)
        .orTimeout(timeoutNanos, TimeUnit.NANOSECONDS);
  }
}
