package io.floatvalve.jdbc.internal.monitor;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.event.Printable;
import io.floatvalve.internal.health.Explanation;
import io.floatvalve.internal.health.Fact;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.jdbc.internal.relay.FailureAdvice;
import io.floatvalve.jdbc.internal.table.Backlog;
import io.floatvalve.jdbc.internal.table.Route;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Turns a reading of the table into findings. They are the same in each instance.
 *
 * @param databaseFailure why the database cannot be used, or null. The routes are then out of date
 * @param leading how many routes this instance relays
 */
record OutboxStatus(List<RouteStatus> routes, @Nullable String databaseFailure, long leading) {
  /** Longer than a takeover, and than the wait for a plain publisher. */
  private static final Duration LATE = Duration.ofSeconds(30);

  Explanation explain() {
    if (databaseFailure != null) {
      Finding finding =
          new Finding(
              "outbox-database",
              "The outbox cannot use its database, so it publishes nothing.",
              List.of(databaseFailure),
              "Check the database and its connection pool. The outbox keeps trying, and loses nothing.");
      return new Explanation("outbox", FlowState.DISCONNECTED, List.of(finding), List::of);
    }
    List<Finding> findings = new ArrayList<>();
    for (RouteStatus each : routes) {
      findingOf(each).ifPresent(findings::add);
    }
    return new Explanation("outbox", state(), findings, this::facts);
  }

  /**
   * Returns the codes by the name of the publisher that they concern. A route without a relay in
   * this instance has the name of its queue, exchange or topic.
   *
   * @param publishers the names of this instance's relays, by their route
   */
  Map<String, Set<String>> codes(Map<Long, String> publishers) {
    Map<String, Set<String>> codes = new HashMap<>();
    if (databaseFailure != null) {
      publishers.values().forEach(name -> codes.put(name, Set.of("outbox-database")));
      return codes;
    }
    for (RouteStatus each : routes) {
      Route route = each.backlog().route();
      String name =
          publishers.getOrDefault(
              route.id(), route.address().map(Address::name).orElse(route.destination()));
      findingOf(each)
          .ifPresent(
              found -> codes.computeIfAbsent(name, any -> new HashSet<>()).add(found.code()));
    }
    return codes;
  }

  private static Optional<Finding> findingOf(RouteStatus route) {
    Backlog backlog = route.backlog();
    boolean late = backlog.oldest().compareTo(LATE) >= 0;
    if (!route.ofThisBroker()) {
      return late && !route.leased() ? Optional.of(notRelayed(backlog)) : Optional.empty();
    }
    if (!backlog.failed().isEmpty()) {
      return Optional.of(failing(backlog));
    }
    return late ? Optional.of(behind(route)) : Optional.empty();
  }

  private List<RouteStatus> ofThisBroker() {
    return routes.stream().filter(RouteStatus::ofThisBroker).toList();
  }

  private FlowState state() {
    if (ofThisBroker().isEmpty()) {
      return FlowState.IDLE;
    }
    boolean stalled =
        ofThisBroker().stream()
            .allMatch(
                each ->
                    each.unmoved()
                        && each.backlog().failed().isEmpty()
                        && each.backlog().oldest().compareTo(LATE) >= 0);
    return stalled ? FlowState.STALLED : FlowState.FLOWING;
  }

  private static Finding failing(Backlog backlog) {
    List<String> evidence = new ArrayList<>();
    for (Backlog.Failed each : backlog.failed()) {
      evidence.add(
          "%s with the error %s, such as the message with the ID '%s'"
              .formatted(
                  count(each.rows(), "row"),
                  Printable.shortText(each.reason()),
                  Printable.shortText(each.exampleId())));
    }
    evidence.add(waiting(backlog));
    return new Finding(
        "outbox-failing",
        "Messages for %s cannot be published, and later ones with the same keys wait."
            .formatted(destination(backlog)),
        evidence,
        backlog.failed().stream()
            .map(each -> FailureAdvice.of(each.reason()))
            .distinct()
            .collect(Collectors.joining(" ", "", " The outbox keeps trying.")));
  }

  private static Finding behind(RouteStatus route) {
    return new Finding(
        "outbox-behind",
        "Messages for %s wait in the outbox.".formatted(destination(route.backlog())),
        List.of(
            waiting(route.backlog()),
            route.leased() ? "an instance relays them" : "no instance can publish there"),
        route.leased()
            ? "Look at the publisher's findings in that instance. One key moves one message for each round trip, so use more keys if it has none."
            : "Check the connection to the broker, and that the destination exists.");
  }

  private static Finding notRelayed(Backlog backlog) {
    return new Finding(
        "outbox-not-relayed",
        "Messages for %s on another broker, %s, wait without a relay."
            .formatted(destination(backlog), Printable.text(backlog.route().broker())),
        List.of(waiting(backlog)),
        "Run an instance for that broker, or delete these rows.");
  }

  private List<Fact> facts() {
    List<Fact> facts = new ArrayList<>();
    facts.add(new Fact("relays", count(leading, "destination")));
    for (RouteStatus each : ofThisBroker()) {
      facts.add(new Fact("waiting", destination(each.backlog()) + ": " + waiting(each.backlog())));
    }
    return facts;
  }

  private static String destination(Backlog backlog) {
    return Printable.text(backlog.route().destination());
  }

  private static String waiting(Backlog backlog) {
    return (backlog.rows() >= Backlog.MAX_COUNT ? "at least " : "")
        + count(backlog.rows(), "row")
        + " in all, the oldest from "
        + time(backlog.oldest())
        + " ago";
  }
}
