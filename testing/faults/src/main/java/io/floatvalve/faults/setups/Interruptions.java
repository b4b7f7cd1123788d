package io.floatvalve.faults.setups;

import java.util.ArrayList;
import java.util.List;

/** The times at which an episode has kept its application from consuming. One thread uses it. */
final class Interruptions {
  enum Kind {
    /** From the call of {@code close()} until the next start has returned. */
    RESTART,
    PAUSE,
    /** From the reset of the connections until the application connects again. */
    CUT
  }

  private record Span(Kind kind, long fromNanos, long toNanos) {}

  private final List<Span> spans = new ArrayList<>();

  void add(Kind kind, long fromNanos, long toNanos) {
    spans.add(new Span(kind, fromNanos, toNanos));
  }

  /** Returns the interruptions of several instances together. */
  static Interruptions ofAll(List<Interruptions> instances) {
    Interruptions all = new Interruptions();
    instances.forEach(each -> all.spans.addAll(each.spans));
    return all;
  }

  /** Counts the interruptions of the given kinds that overlap a time. */
  long count(long fromNanos, long toNanos, Kind... kinds) {
    return spans.stream()
        .filter(span -> List.of(kinds).contains(span.kind()))
        .filter(span -> span.fromNanos() <= toNanos && span.toNanos() >= fromNanos)
        .count();
  }
}
