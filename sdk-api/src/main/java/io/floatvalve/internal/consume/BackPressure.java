package io.floatvalve.internal.consume;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.Event;
import io.floatvalve.internal.event.Events;
import io.floatvalve.internal.flow.HandlerLimit;
import io.floatvalve.internal.health.Finding;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Carries out {@code backOffOn}: feeds the {@link HandlerLimit}, and keeps the refused messages
 * until their turn. Guarded by the engine's lock.
 *
 * <p>A refused message waits until a later call has succeeded. If it then fails again, twice, the
 * message is to blame, and its attempts count. An overloaded dependency also refuses good messages
 * repeatedly, so more failures are needed while other refused messages succeed.
 */
final class BackPressure {
  private static final int STRIKES = 2;
  private static final int STRIKES_IF_UNRELIABLE = 10;
  private static final int RELIABLE_AFTER_CALLS = 100;

  /** If no other message is there to try, a refused one is tried again after this time. */
  static final long ALONE_NANOS = 100_000_000L;

  private static final long REPORT_AFTER_NANOS = 1_000_000_000L;
  private static final long QUIET_NANOS = 10_000_000_000L;

  private record Refused(InboundDelivery delivery, long nanos) {}

  private final int concurrency;
  private final boolean enabled;
  private final HandlerLimit limit;
  private final ArrayDeque<Refused> refused = new ArrayDeque<>(0);
  private final BadMessages bad = new BadMessages();
  private long workedNanos; // the start of the latest call that succeeded
  private long failedNanos;
  private long skippedNanos;
  private int callsUntilReliable;
  private long normalNanos; // when the limit was last seen at its maximum
  private @Nullable Throwable lastFailure;
  private boolean reported;

  BackPressure(ConsumerSettings settings, long now) {
    concurrency = settings.concurrency();
    enabled = !settings.exceptions().backOff().isEmpty();
    limit = new HandlerLimit(concurrency, now);
    workedNanos = now;
    failedNanos = now;
    skippedNanos = now;
    normalNanos = now;
  }

  int limit() {
    return limit.limit();
  }

  long pauseLeft(long now) {
    return limit.pauseLeft(now);
  }

  boolean isOutage() {
    return limit.isOutage();
  }

  boolean isReduced() {
    return limit.isReduced();
  }

  /**
   * Judges a call that has ended. Turns a failure into an ordinary one if the message is to blame.
   */
  void callEnded(List<InboundDelivery> messages, long now) {
    if (!enabled) {
      return;
    }
    boolean worked = false;
    boolean failed = false;
    boolean recovered = false;
    for (InboundDelivery d : messages) {
      Decision decision = d.decision;
      if (decision == null && !d.channel.isLost()) {
        worked = true;
        recovered |= d.wasRefused;
      }
      if (decision != null
          && decision.kind() == Decision.Kind.BACK_OFF
          && decision.cause() != null) {
        failed |= blamesDependency(d, decision);
      }
    }
    long started = messages.get(0).startedNanos();
    if (worked) {
      limit.succeeded();
      // A batch that has failed in part shows a bad message, and not an unreliable dependency.
      callsUntilReliable =
          recovered && messages.stream().allMatch(each -> each.decision == null)
              ? RELIABLE_AFTER_CALLS
              : Math.max(0, callsUntilReliable - 1);
      workedNanos = started - workedNanos > 0 ? started : workedNanos;
    } else if (failed) {
      failedNanos = now;
      limit.failed(started, now, ThreadLocalRandom.current().nextDouble());
    }
  }

  private boolean blamesDependency(InboundDelivery d, Decision decision) {
    lastFailure = decision.cause();
    if (d.attempt() == 1 || !bad.contains(d.message())) {
      if (limit.isOutage() || !d.suspect) {
        return true;
      }
      boolean unreliable = callsUntilReliable > 0;
      if (++d.strikes < (unreliable ? STRIKES_IF_UNRELIABLE : STRIKES)) {
        return unreliable && d.strikes <= STRIKES;
      }
      bad.add(d.message());
      limit.excuse();
    }
    d.decision = decision.as(Decision.Kind.RETRY);
    return false;
  }

  /** The untried rest of a batch goes first, so that bad messages at its start cannot block it. */
  void add(InboundDelivery d, boolean tried, long now) {
    d.wasRefused = true;
    if (tried) {
      refused.addLast(new Refused(d, now));
    } else {
      refused.addFirst(new Refused(d, now));
    }
  }

  /** Ends the current waits. Returns whether a message may start because of that. */
  boolean skipDelays(long now) {
    skippedNanos = now;
    limit.endPause(now);
    return hasRefused() || isReduced();
  }

  boolean hasRefused() {
    return !refused.isEmpty();
  }

  /**
   * Returns a refused message whose turn it is. {@code alone} says that no other message may start.
   */
  @Nullable InboundDelivery poll(long now, boolean alone) {
    Refused first = refused.peek();
    if (first == null) {
      return null;
    }
    boolean othersWorked = workedNanos - first.nanos > 0 && !limit.isOutage();
    boolean waited = now - first.nanos >= ALONE_NANOS || skippedNanos - first.nanos > 0;
    if (!othersWorked && !(alone && waited)) {
      return null;
    }
    first.delivery.suspect = othersWorked;
    return refused.remove().delivery;
  }

  void clear() {
    refused.clear();
  }

  /** Returns an event if backing off has begun or ended. Called by the timer. */
  @Nullable Event change(String source, long now) {
    if (!limit.isReduced() || (!hasRefused() && now - failedNanos > QUIET_NANOS)) {
      normalNanos = now;
    }
    boolean before = reported;
    reported = now - normalNanos >= REPORT_AFTER_NANOS;
    if (reported == before) {
      return null;
    }
    return reported
        ? Events.of(
            Event.Type.BACKING_OFF,
            source,
            describe() + ". Messages wait, and use no attempts",
            lastFailure)
        : Events.of(
            Event.Type.BACK_OFF_ENDED,
            source,
            "the handler succeeds again, and the consumer no longer backs off");
  }

  private String describe() {
    return "what the handler calls is "
        + (limit.isOutage() ? "down" : "overloaded")
        + ", so "
        + limit()
        + " of "
        + concurrency
        + " handlers may run";
  }

  Optional<Finding> finding(long now) {
    Throwable failure = lastFailure;
    if (!reported || failure == null) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "backing-off",
            describe(),
            List.of(
                "the last error: " + failure.getClass().getName(),
                count(refused.size(), "refused message") + " in this process",
                "backing off for " + time(Duration.ofNanos(now - normalNanos))),
            "check the database or service. The consumer returns to full speed by itself"));
  }
}
