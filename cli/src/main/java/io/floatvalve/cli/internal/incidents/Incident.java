package io.floatvalve.cli.internal.incidents;

import io.floatvalve.cli.internal.series.LoggedFinding;
import io.floatvalve.cli.internal.series.SeriesName;
import io.floatvalve.cli.internal.series.Span;
import io.floatvalve.cli.internal.series.Timeline.Step;
import java.util.List;
import java.util.stream.Stream;

/**
 * A time in which something was wrong.
 *
 * @param series those of the publishers and consumers that were affected; the first one shows it
 *     best
 * @param instances empty unless the logs show that only these were affected
 * @param waitMillis the longest wait of a message, or 0 if none has waited unusually long
 * @param unconfirmed the number of published messages that were not confirmed
 * @param cause that of the kind, unless findings show what the latencies do not
 */
record Incident(
    Kind kind,
    List<SeriesName> series,
    List<String> instances,
    Span span,
    List<String> measured,
    double waitMillis,
    long unconfirmed,
    String cause,
    String advice) {
  /** Each kind can look like those after it. For example, calls that time out are also slow. */
  enum Kind {
    PAUSE(
        "the process was probably paused",
        "Look for long garbage collections, swapping, or a frozen container or virtual machine."),
    RESTART(
        "the process was probably restarted",
        "Look at why the process ended. A second instance can take over during a restart."),
    RETURNED(
        "no queue was bound for the messages",
        "Check the exchange's bindings and the routing key, and publish the returned messages again."),
    FAILURES(
        "the handler failed",
        "Look for the handler's exceptions in the application's log, and at what it calls, such as a database."),
    UNDECODABLE(
        "messages could not be decoded",
        "Look for the reason in the dead letters or the application's log. Then correct the publisher, or the consumer's codec or class, and replay the dead letters."),
    HANDLER(
        "the handler became slower",
        "Look at what the handler waits for, such as a database or another service. If it must be that slow, raise concurrency."),
    BROKER(
        "the broker or the network was slow or unavailable",
        "Look at the broker's disk, load, alarms and quotas, and at the network. A pause of the publisher's process looks the same."),
    TRAFFIC(
        "more messages arrived than the consumer could handle",
        "Raise concurrency or the consumer's rate limit, or add instances."),
    UNKNOWN("the logs do not show it", "");

    final String cause;
    final String advice;

    Kind(String cause, String advice) {
      this.cause = cause;
      this.advice = advice;
    }

    boolean hasFailedCalls() {
      return this == FAILURES || this == UNDECODABLE;
    }

    /** Returns whether such trouble also reaches other publishers and consumers. */
    boolean affectsAll() {
      return this == BROKER || this == PAUSE || this == RESTART;
    }
  }

  Incident(Kind kind, SeriesName series, Span span, String measured) {
    this(
        kind,
        List.of(series),
        List.of(),
        span,
        measured.isEmpty() ? List.of() : List.of(measured),
        0,
        0,
        kind.cause,
        kind.advice);
  }

  SeriesName owner() {
    return series.get(0);
  }

  boolean concerns(LoggedFinding finding) {
    return series.stream().anyMatch(finding.owner()::hasSameOwner);
  }

  Incident in(List<String> affected) {
    return new Incident(
        kind, series, affected, span, measured, waitMillis, unconfirmed, cause, advice);
  }

  Incident advising(String text) {
    return causedBy(cause, text);
  }

  Incident causedBy(String newCause, String newAdvice) {
    return new Incident(
        kind, series, instances, span, measured, waitMillis, unconfirmed, newCause, newAdvice);
  }

  Incident measuring(List<String> texts) {
    return new Incident(
        kind, series, instances, span, texts, waitMillis, unconfirmed, cause, advice);
  }

  Incident alsoMeasuring(String text) {
    return measuring(union(measured, List.of(text)));
  }

  Incident withUnconfirmed(long count) {
    return new Incident(kind, series, instances, span, measured, waitMillis, count, cause, advice);
  }

  Incident withWait(SeriesName stage, double millis) {
    return new Incident(
        kind,
        union(series, List.of(stage)),
        instances,
        span,
        measured,
        Math.max(waitMillis, millis),
        unconfirmed,
        cause,
        advice);
  }

  /** Adds another sign of the same trouble. A consequence does not make it last longer. */
  Incident with(Incident other) {
    boolean same = kind == other.kind;
    Incident main =
        same && owner().equals(other.owner()) && other.span.seconds() > span.seconds()
            ? other
            : this;
    boolean onlySome =
        !instances.isEmpty() && (!same || !other.instances.isEmpty() || !other.owner().isWork());
    return new Incident(
        kind,
        union(series, other.series),
        onlySome ? union(instances, other.instances) : List.of(),
        same ? span.including(other.span) : span,
        main.measured.isEmpty() ? union(measured, other.measured) : main.measured,
        Math.max(waitMillis, other.waitMillis),
        unconfirmed + other.unconfirmed,
        cause,
        advice);
  }

  private static <T> List<T> union(List<T> first, List<T> second) {
    return Stream.concat(first.stream(), second.stream()).distinct().toList();
  }

  boolean covers(Span time) {
    return span.sharedSeconds(time) >= time.seconds() / 3;
  }

  /**
   * Returns whether the longest wait has spent a quarter of its time in this incident. The others
   * need not, because a backlog outlasts its cause.
   */
  boolean explains(List<Step> slow) {
    double worst = slow.stream().mapToDouble(Step::maxMillis).max().orElse(0);
    return slow.stream()
        .filter(step -> step.maxMillis() >= 0.8 * worst)
        .anyMatch(step -> 1e3 * span.sharedSeconds(step.wholeWait()) >= worst / 4);
  }
}
