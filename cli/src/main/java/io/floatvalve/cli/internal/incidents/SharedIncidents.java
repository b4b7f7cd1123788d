package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.Recording;
import io.floatvalve.cli.internal.series.Span;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Set;

/**
 * Joins the incidents of several consumers or publishers that have the same cause, at the same time
 * and in the same instances. Eight consumers whose database has one bad minute give one incident.
 */
record SharedIncidents(Recording run, Instances instances) {
  /** Takes and returns incidents in the order of time. */
  List<Incident> join(List<Incident> separate) {
    List<List<Incident>> groups = new ArrayList<>();
    for (Incident next : separate) {
      groups.stream()
          .filter(group -> isSameTrouble(group.get(0), next))
          .findFirst()
          .ifPresentOrElse(
              group -> group.add(next), () -> groups.add(new ArrayList<>(List.of(next))));
    }
    return groups.stream().map(this::sum).toList();
  }

  private static boolean isSameTrouble(Incident first, Incident next) {
    double shorter = Math.min(first.span().seconds(), next.span().seconds());
    double longer = Math.max(first.span().seconds(), next.span().seconds());
    return first.span().sharedSeconds(next.span()) >= Math.max(shorter / 2, longer / 3)
        && first.cause().equals(next.cause())
        && first.advice().equals(next.advice())
        && Set.copyOf(first.instances()).equals(Set.copyOf(next.instances()));
  }

  private Incident sum(List<Incident> parts) {
    if (parts.size() == 1) {
      return parts.get(0);
    }
    Incident worst = Collections.max(parts, Comparator.comparingDouble(Incident::waitMillis));
    Incident clearest = Collections.min(parts, Comparator.comparing(Incident::kind));
    return new Incident(
        clearest.kind(),
        parts.stream().flatMap(each -> each.series().stream()).distinct().toList(),
        worst.instances(),
        parts.stream().map(Incident::span).reduce(Span.NEVER, Span::including),
        FailureCount.isKnownFor(clearest) ? counts(parts) : example(worst),
        worst.waitMillis(),
        parts.stream().mapToLong(Incident::unconfirmed).sum(),
        worst.cause(),
        worst.advice());
  }

  private List<String> counts(List<Incident> parts) {
    return parts.stream()
        .map(each -> new Failures(run::timeline, instances, each.owner()).count(each))
        .reduce(FailureCount::plus)
        .stream()
        .map(sum -> sum.describe(parts))
        .toList();
  }

  /** The durations of different handlers have no meaningful sum. */
  private static List<String> example(Incident part) {
    return part.measured().isEmpty()
        ? List.of()
        : List.of("in " + part.owner().source() + ", " + String.join("; ", part.measured()));
  }
}
