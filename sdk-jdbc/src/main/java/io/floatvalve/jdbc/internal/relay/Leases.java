package io.floatvalve.jdbc.internal.relay;

import io.floatvalve.jdbc.internal.table.LeaseTable;
import io.floatvalve.jdbc.internal.table.LeaseTable.Lease;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Takes, renews and gives up the leases of one instance, with one statement for all of them.
 *
 * <p>Each route has its own lease, because only an instance that has opened its publisher has the
 * right settings and permissions for it. Another instance takes a lease only after it has been free
 * for a whole term. Not thread-safe.
 */
final class Leases {
  static final Duration TERM = Duration.ofSeconds(10);

  private final LeaseTable table;
  private final long me = UUID.randomUUID().getLeastSignificantBits(); // never 0
  private Set<Long> held = Set.of();

  Leases(LeaseTable table) {
    this.table = table;
  }

  /**
   * Returns the routes that this instance relays now.
   *
   * @param wanted for how long the lease of each route must have been free
   */
  Set<Long> update(Map<Long, Duration> wanted) throws SQLException {
    List<Long> unwanted = held.stream().filter(route -> !wanted.containsKey(route)).toList();
    if (!unwanted.isEmpty()) {
      table.giveUp(unwanted, me);
    }
    Set<Long> available = held.containsAll(wanted.keySet()) ? wanted.keySet() : available(wanted);
    if (available.isEmpty() || table.take(available, me, TERM) == available.size()) {
      held = Set.copyOf(available);
    } else {
      Set<Long> mine = new HashSet<>();
      table.read(available).stream()
          .filter(each -> each.holder() == me)
          .forEach(each -> mine.add(each.route()));
      held = mine;
    }
    return held;
  }

  private Set<Long> available(Map<Long, Duration> wanted) throws SQLException {
    List<Lease> leases = new ArrayList<>(table.read(wanted.keySet()));
    Set<Long> missing = new HashSet<>(wanted.keySet());
    leases.forEach(each -> missing.remove(each.route()));
    for (long route : missing) {
      table.add(route);
      leases.add(new Lease(route, LeaseTable.NOBODY, Duration.ZERO));
    }
    Set<Long> available = new HashSet<>();
    for (Lease each : leases) {
      Duration freeFor = each.left().negated();
      if (each.holder() == me || freeFor.compareTo(wanted.getOrDefault(each.route(), TERM)) >= 0) {
        available.add(each.route());
      }
    }
    return available;
  }
}
