package io.floatvalve.faults.setups;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** The times at which an episode has kept its application from consuming. Thread-safe. */
final class Interruptions {
  enum Kind {
    /** From the call of {@code close()} until the next start has returned. */
    RESTART,
    PAUSE,
    /** All handlers are in a call. */
    BUSY,
    /** From the reset of the connections until the application connects again. */
    CUT
  }

  private record Span(Kind kind, long fromNanos, long toNanos) {}

  private final List<Span> spans = new CopyOnWriteArrayList<>();

  void add(Kind kind, long fromNanos, long toNanos) {
    spans.add(new Span(kind, fromNanos, toNanos));
  }

  /** Adds an interruption that lasts from now until {@link #end}. */
  void begin(Kind kind) {
    add(kind, System.nanoTime(), Long.MAX_VALUE);
  }

  void end(Kind kind) {
    long now = System.nanoTime();
    spans.replaceAll(
        span ->
            span.kind() == kind && span.toNanos() > now
                ? new Span(kind, span.fromNanos(), now)
                : span);
  }

  boolean hasBegun(long fromNanos, long toNanos, Kind kind) {
    return spans.stream()
        .anyMatch(
            span ->
                span.kind() == kind
                    && span.fromNanos() >= fromNanos
                    && span.fromNanos() <= toNanos);
  }

  /** Returns the interruptions of several instances together. */
  static Interruptions ofAll(List<Interruptions> instances) {
    Interruptions all = new Interruptions();
    instances.forEach(each -> all.spans.addAll(each.spans));
    return all;
  }

  /** Leaves out the interruptions that were over at a time. */
  Interruptions since(long nanos) {
    Interruptions later = new Interruptions();
    later.spans.addAll(spans.stream().filter(span -> span.toNanos() >= nanos).toList());
    return later;
  }

  /** Returns how much of a time lies in interruptions of a kind. */
  long nanosWithin(long fromNanos, long toNanos, Kind kind) {
    return spans.stream()
        .filter(span -> span.kind() == kind)
        .mapToLong(
            span ->
                Math.max(
                    0, Math.min(toNanos, span.toNanos()) - Math.max(fromNanos, span.fromNanos())))
        .sum();
  }

  /** Counts the interruptions of the given kinds that overlap a time. */
  long count(long fromNanos, long toNanos, Kind... kinds) {
    return spans.stream()
        .filter(span -> List.of(kinds).contains(span.kind()))
        .filter(span -> span.fromNanos() <= toNanos && span.toNanos() >= fromNanos)
        .count();
  }
}
