package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.internal.publish.RelayPublisher;
import io.floatvalve.jdbc.internal.table.LeaseTable;
import io.floatvalve.jdbc.internal.table.OutboxTable;
import io.floatvalve.jdbc.internal.table.Route;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Decides which {@link RouteWorker}s of an outbox run. One thread keeps the leases, and polls the
 * table for the rows of other instances and for retries. A commit of this instance wakes its worker
 * directly. Thread-safe.
 */
public final class Relay {
  private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
  private static final long MIN_POLL_NANOS = 50 * MILLI;
  private static final long MAX_POLL_NANOS = 250 * MILLI;
  private static final long LEASE_INTERVAL_NANOS = 1_250 * MILLI;
  private static final long LAST_OUTCOMES_NANOS = 2_000 * MILLI;

  private final RelayContext context;
  private final Leases leases;

  /** The routes for which the application has opened a publisher. */
  private final Map<Long, RouteWorker> own = new ConcurrentHashMap<>();

  /** The routes that only their rows name, as after a deployment that has renamed a queue. */
  private final Map<Long, RouteWorker> adopted = new ConcurrentHashMap<>();

  private final Semaphore signals = new Semaphore(0);
  private final AtomicBoolean leasesDue = new AtomicBoolean();
  private final CompletableFuture<@Nullable Void> ended = new CompletableFuture<>();
  private long nextLeasesNanos = System.nanoTime(); // used by the polling thread

  public Relay(OutboxTable table, LeaseTable leases, Executor threads, RelayEvents events) {
    this.context = new RelayContext(table, threads, events);
    this.leases = new Leases(leases);
  }

  public void start() {
    context.threads().execute(this::run);
  }

  /** Returns the worker of a route for which the application opens a publisher. */
  public synchronized RouteWorker open(Route route, Supplier<RelayPublisher> publisher) {
    RouteWorker worker = own.get(route.id());
    if (worker == null) {
      worker = add(own, route, publisher.get());
      abandon(route.id());
    }
    return worker;
  }

  /** Relays a route with a plain publisher, once its lease has been free for a whole term. */
  public void adopt(Route route, Supplier<RelayPublisher> publisher) {
    if (own.containsKey(route.id()) || adopted.containsKey(route.id())) {
      return;
    }
    try {
      var unused = add(adopted, route, publisher.get());
    } catch (RuntimeException e) { // such as a missing exchange or permission
      context.events().cannotPublish(route, e);
    }
  }

  private RouteWorker add(Map<Long, RouteWorker> workers, Route route, RelayPublisher publisher) {
    RouteWorker worker = new RouteWorker(route, publisher, context);
    workers.put(route.id(), worker);
    if (context.closed().get()) {
      publisher.close();
    }
    leasesDue.set(true);
    signals.release();
    return worker;
  }

  /** Gives up the adopted routes that are not listed. */
  public void keepAdopted(Set<Long> routes) {
    adopted.keySet().stream().filter(route -> !routes.contains(route)).forEach(this::abandon);
  }

  private void abandon(long route) {
    RouteWorker worker = adopted.remove(route);
    if (worker != null) {
      worker.setLeading(false);
      worker.publisher().close();
    }
  }

  /** Returns whether the application has opened a publisher for this route. */
  public boolean isOwn(long route) {
    return own.containsKey(route);
  }

  public List<Route> ownRoutes() {
    return own.values().stream().map(RouteWorker::route).toList();
  }

  /** Returns how many routes this instance relays now. */
  public long leadingCount() {
    return workers().stream().filter(RouteWorker::isLeading).count();
  }

  public Collection<RouteWorker> workers() {
    Map<Long, RouteWorker> all = new HashMap<>(adopted);
    all.putAll(own);
    return all.values();
  }

  private void run() {
    while (!context.closed().get()) {
      long pause = LEASE_INTERVAL_NANOS;
      try {
        if (leasesDue.getAndSet(false) || System.nanoTime() - nextLeasesNanos >= 0) {
          updateLeases();
        }
        pause = poll();
      } catch (SQLException | RuntimeException | OutOfMemoryError e) {
        context.events().databaseFailed(e);
      }
      await(pause);
    }
    end();
  }

  /** A relay without a broker gives its lease up, because another instance may have one. */
  private void updateLeases() throws SQLException {
    Collection<RouteWorker> workers = workers();
    Map<Long, Duration> wanted = new HashMap<>();
    for (RouteWorker each : workers) {
      if (each.publisher().canSend()) {
        wanted.put(each.route().id(), isOwn(each.route().id()) ? Duration.ZERO : Leases.TERM);
      }
    }
    Set<Long> held = leases.update(wanted);
    workers.forEach(each -> each.setLeading(held.contains(each.route().id())));
    nextLeasesNanos = System.nanoTime() + LEASE_INTERVAL_NANOS;
  }

  /** Returns the pause before the next poll. The longer the silence, the rarer are the polls. */
  private long poll() throws SQLException {
    if (leadingCount() == 0) {
      return Math.max(0, nextLeasesNanos - System.nanoTime());
    }
    long start = System.nanoTime();
    for (long route : context.table().routes()) {
      RouteWorker worker = own.getOrDefault(route, adopted.get(route));
      if (worker != null) {
        worker.found();
      }
    }
    context.events().databaseWorked();
    long afterSlowPoll = Math.min(LEASE_INTERVAL_NANOS, 2 * (System.nanoTime() - start));
    long bySilence = Math.min(MAX_POLL_NANOS, context.events().silenceNanos());
    return Math.max(afterSlowPoll, Math.max(MIN_POLL_NANOS, bySilence));
  }

  private void await(long nanos) {
    try {
      boolean unused = signals.tryAcquire(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      // The thread is ours, and ends when the relay is closed.
    }
  }

  /**
   * Waits until the rows of this instance are sent, by itself or by another, or have failed.
   * Returns false at the deadline.
   */
  public boolean awaitSent(long deadline) throws SQLException {
    for (RouteWorker each : own.values()) {
      while (each.hasOwnRowsDue()) {
        if (deadline - System.nanoTime() <= 0) {
          return false;
        }
        each.found();
        RelayContext.sleep(MIN_POLL_NANOS / 2);
      }
    }
    return true;
  }

  /** Returns whether no row of this instance's routes is due, and wakes the workers otherwise. */
  public boolean isIdle() throws SQLException {
    boolean idle = true;
    for (RouteWorker each : own.values()) {
      long route = each.route().id();
      // In this order, the rows behind a retry that has just succeeded are not missed.
      if (!context.table().retries(route, 1).isEmpty() || context.table().hasFresh(route, 0)) {
        each.found();
        idle = false;
      }
    }
    return idle;
  }

  public boolean isRunning() {
    return workers().stream().anyMatch(RouteWorker::isRunning);
  }

  /** Stops the workers and gives up the leases. The result completes when that is done. */
  public CompletableFuture<?> stop() {
    context.closed().set(true);
    signals.release();
    return ended;
  }

  /** Deleting what is confirmed before the lease is free saves the next instance duplicates. */
  private void end() {
    try {
      workers().forEach(each -> each.setLeading(false));
      long deadline = System.nanoTime() + LAST_OUTCOMES_NANOS;
      while (workers().stream().anyMatch(each -> each.isRunning() && each.publisher().canSend())
          && deadline - System.nanoTime() > 0) {
        RelayContext.sleep(MILLI);
      }
      closePublishers();
      var unused = leases.update(Map.of());
    } catch (SQLException | RuntimeException e) {
      // The leases end by themselves.
    } finally {
      ended.complete(null);
    }
  }

  public void closePublishers() {
    own.values().forEach(each -> each.publisher().close());
    adopted.values().forEach(each -> each.publisher().close());
  }
}
