package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.incidents.Incident.Kind;
import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;

/**
 * Joins the incidents of several consumers or publishers that have the same cause, at the same time
 * and in the same instances. Eight consumers whose database has one bad minute give one incident.
 */
record SharedIncidents(Recording run, Instances instances) {
  /** How long HikariCP lets a call wait for a connection by default. */
  private static final double POOL_TIMEOUT_SECONDS = 30;

  /** Takes and returns incidents in the order of time. */
  List<Incident> join(List<Incident> separate) {
    return join(
        join(separate, SharedIncidents::isSameTrouble),
        (first, next) -> waitedFor(first, next) || waitedFor(next, first));
  }

  private List<Incident> join(
      List<Incident> separate, BiPredicate<Incident, Incident> belongTogether) {
    List<List<Incident>> groups = new ArrayList<>();
    for (Incident next : separate) {
      groups.stream()
          .filter(group -> belongTogether.test(group.get(0), next))
          .findFirst()
          .ifPresentOrElse(
              group -> group.add(next), () -> groups.add(new ArrayList<>(List.of(next))));
    }
    return groups.stream().map(this::sum).toList();
  }

  private static boolean isSameTrouble(Incident first, Incident next) {
    return coincide(first, next)
        && first.covers(next.span())
        && next.covers(first.span())
        && first.cause().equals(next.cause())
        && first.advice().equals(next.advice());
  }

  /** In an outage, some calls wait for a connection and then succeed, so they look slow. */
  private static boolean waitedFor(Incident one, Incident outage) {
    return one.kind() == Kind.HANDLER
        && outage.kind() == Kind.FAILURES
        && outage.cause().equals(FindingMeaning.BACKING_OFF.cause)
        && coincide(one, outage)
        && !Collections.disjoint(owners(one), owners(outage))
        && one.span().start() >= outage.span().start() - Incidents.SAME_TROUBLE_SECONDS
        && one.span().end() <= outage.span().end() + POOL_TIMEOUT_SECONDS;
  }

  private static boolean coincide(Incident a, Incident b) {
    double shorter = Math.min(a.span().seconds(), b.span().seconds());
    return a.span().sharedSeconds(b.span()) >= shorter / 2
        && Set.copyOf(a.instances()).equals(Set.copyOf(b.instances()));
  }

  private static List<SeriesName> owners(Incident incident) {
    return incident.series().stream().map(SeriesName::work).distinct().toList();
  }

  private Incident sum(List<Incident> parts) {
    if (parts.size() == 1) {
      return parts.get(0);
    }
    Incident worst = Collections.max(parts, Comparator.comparingDouble(Incident::waitMillis));
    Incident clearest = Collections.min(parts, Comparator.comparing(Incident::kind));
    Incident all =
        new Incident(
            clearest.kind(),
            parts.stream().flatMap(each -> each.series().stream()).distinct().toList(),
            clearest.instances(),
            parts.stream().map(Incident::span).reduce(Span.NEVER, Span::including),
            example(worst),
            worst.waitMillis(),
            parts.stream().mapToLong(Incident::unconfirmed).sum(),
            clearest.cause(),
            clearest.advice());
    return FailureCount.isKnownFor(all) ? all.measuring(List.of(count(all))) : all;
  }

  private String count(Incident all) {
    return owners(all).stream()
        .map(owner -> new FailureIncidents(run::timeline, instances, owner).count(all))
        .reduce(FailureCount::plus)
        .orElseThrow()
        .describe(owners(all).size());
  }

  /** The durations of different handlers have no meaningful sum. */
  private static List<String> example(Incident part) {
    return part.measured().isEmpty()
        ? List.of()
        : List.of("in " + part.owner().source() + ", " + String.join("; ", part.measured()));
  }
}
