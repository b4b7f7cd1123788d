package io.floatvalve.jdbc.internal.monitor;

import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.jdbc.internal.relay.Relay;
import io.floatvalve.jdbc.internal.relay.RelayEvents;
import io.floatvalve.jdbc.internal.table.Backlog;
import io.floatvalve.jdbc.internal.table.Database;
import io.floatvalve.jdbc.internal.table.InboxTable;
import io.floatvalve.jdbc.internal.table.LeaseTable;
import io.floatvalve.jdbc.internal.table.Route;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/**
 * The slow background work of an outbox. It reads the backlog for health and metrics, tells the
 * relay about routes that no publisher serves, and deletes what has expired. Thread-safe.
 */
public final class Monitor implements Runnable {
  private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
  private static final long TICK_NANOS = SECOND / 2;
  private static final long READ_INTERVAL_NANOS = 5 * SECOND;
  private static final long EXPIRY_INTERVAL_NANOS = 60 * SECOND;
  private static final Duration UNUSED_LEASE = Duration.ofDays(1);

  private final BrokerMessaging messaging;
  private final Database database;
  private final InboxTable inbox;
  private final LeaseTable leases;
  private final Relay relay;
  private final RelayEvents events;
  private final CountDownLatch stopped = new CountDownLatch(1);
  private volatile List<RouteStatus> routes = List.of();

  // Used by the thread of `run`.
  private long nextReadNanos = System.nanoTime();
  private long nextExpiryNanos = System.nanoTime() + SECOND;

  public Monitor(
      BrokerMessaging messaging,
      Database database,
      InboxTable inbox,
      Relay relay,
      RelayEvents events) {
    this.messaging = messaging;
    this.database = database;
    this.inbox = inbox;
    this.leases = new LeaseTable(database);
    this.relay = relay;
    this.events = events;
  }

  OutboxStatus status() {
    return new OutboxStatus(routes, events.databaseFailure(), relay.leadingCount());
  }

  /** Forgets the last reading, because the tables were emptied. */
  void forget() {
    routes = List.of();
  }

  void stop() {
    stopped.countDown();
  }

  @Override
  public void run() {
    do {
      try {
        if (events.takeRowsHaveFailed()
            || events.databaseFailure() != null
            || System.nanoTime() - nextReadNanos >= 0) {
          read();
        }
        if (System.nanoTime() - nextExpiryNanos >= 0) {
          expire();
        }
      } catch (SQLException | RuntimeException | OutOfMemoryError e) {
        events.databaseFailed(e);
      }
    } while (!isStoppedWithin(TICK_NANOS));
  }

  private boolean isStoppedWithin(long nanos) {
    try {
      return stopped.await(nanos, TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      return false; // the thread is ours, and ends when the outbox is closed
    }
  }

  private void read() throws SQLException {
    long start = System.nanoTime();
    List<Backlog> backlogs = Backlog.readAll(database);
    Set<Long> leased = leasedAmong(backlogs);
    Map<Long, Long> earlierHeads =
        routes.stream()
            .map(RouteStatus::backlog)
            .collect(Collectors.toMap(each -> each.route().id(), Backlog::headId));
    routes =
        backlogs.stream()
            .map(
                each ->
                    new RouteStatus(
                        each,
                        each.route().broker().equals(messaging.scope()),
                        leased.contains(each.route().id()),
                        Long.valueOf(each.headId()).equals(earlierHeads.get(each.route().id()))))
            .toList();
    events.databaseWorked();
    long took = System.nanoTime() - start;
    nextReadNanos = start + Math.max(READ_INTERVAL_NANOS, Math.min(20 * took, 30 * SECOND));
    adoptStrandedRoutes();
  }

  private Set<Long> leasedAmong(List<Backlog> backlogs) throws SQLException {
    if (backlogs.isEmpty()) {
      return Set.of();
    }
    return leases.read(backlogs.stream().map(each -> each.route().id()).toList()).stream()
        .filter(lease -> lease.left().compareTo(Duration.ZERO) > 0)
        .map(LeaseTable.Lease::route)
        .collect(Collectors.toSet());
  }

  /**
   * Rows that have not moved between two readings are stranded if nobody has their lease. A plain
   * publisher with failed rows lets go again, because an instance with the right one may have
   * started. It returns after a term.
   */
  private void adoptStrandedRoutes() {
    Set<Long> keep = new HashSet<>();
    for (RouteStatus each : routes) {
      Route route = each.backlog().route();
      Optional<Address> address = route.address();
      if (!each.ofThisBroker() || address.isEmpty() || stopped.getCount() == 0) {
        continue;
      }
      if (!each.leased() && each.unmoved()) {
        relay.adopt(route, () -> messaging.defer(messaging.publisherTo(address.get())).openRelay());
      }
      if (!each.leased() || each.backlog().failed().isEmpty()) {
        keep.add(route.id());
      }
    }
    relay.keepAdopted(keep);
  }

  /**
   * Deletes for at most a second, so that the backlog is still read, and goes on at the next tick.
   */
  private void expire() throws SQLException {
    long start = System.nanoTime();
    nextExpiryNanos = start + EXPIRY_INTERVAL_NANOS;
    while (inbox.deleteSomeExpired()) {
      if (System.nanoTime() - start > SECOND || stopped.getCount() == 0) {
        nextExpiryNanos = start;
        return;
      }
    }
    leases.deleteUnused(UNUSED_LEASE);
  }
}
