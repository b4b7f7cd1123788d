package io.floatvalve.internal.consume.limits;

import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.Event;
import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerContext;
import io.floatvalve.internal.consume.state.ConsumerEvents;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerState;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.flow.BackOffRule;
import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/**
 * Applies {@code backOffOn} to one consumer, so that it slows down while a service that its handler
 * calls is overloaded or down. An exception that matches {@code backOffOn} is called an outage
 * failure.
 *
 * <p>The {@link BackOffRule} decides how many calls may run. This class passes the result of each
 * call to that rule, and turns its state into the events {@code BACKING_OFF} and {@code
 * BACK_OFF_ENDED}, the finding {@code backing-off} and debug lines. Backing off is reported only
 * after it has lasted for a second. {@link MaxOutage} decides which failures count as attempts.
 *
 * <p>After an outage failure, a message normally goes to the retry queue. If that is not possible,
 * for example in an ordered consumer, it waits here. It may be tried again once another message has
 * succeeded, or after 100 ms if there is no other message, but not while the rule pauses all calls,
 * and not before the delay that the rule has given it.
 *
 * <p>Guarded by the consumer's lock.
 *
 * <p>A message in the retry queue waits for one second, or for the first retry delay if that is
 * shorter. Pulsar can deliver it as much as two seconds late. If it fails again while only new
 * messages succeed and other calls are running, it waits at least twice as long as a successful
 * call takes, up to 30 s. That lets another call show whether the service works.
 */
public final class BackOffController {
  /** If there is no other message to try, a waiting one is tried again after this time. */
  private static final long ALONE_NANOS = 100_000_000L;

  private static final long RESUBSCRIBE_NANOS = 500_000_000L;
  private static final long REPORT_AFTER_NANOS = 1_000_000_000L;
  private static final long QUIET_NANOS = 10_000_000_000L;
  private static final String FAILED = "calls fail with an exception that matches backOffOn";

  private final int concurrency;
  private final boolean enabled;
  private final boolean unordered;
  private final ConsumerState state;
  private final ConsumerEvents events;
  private final LimitChangeLog log;
  private final MaxOutage maxOutage;
  private BackOffRule rule;
  private final long lastRetryDelayNanos;
  private final PriorityQueue<InboundDelivery> waiting =
      new PriorityQueue<>(1, (a, b) -> Long.signum(dueNanos(a) - dueNanos(b)));
  private long failedNanos;
  private long skippedNanos;
  private long normalNanos; // when the limit was last seen at its maximum
  private @Nullable Throwable lastFailure;
  private boolean reported;
  private int loggedLimit;

  public BackOffController(ConsumerContext context, LimitChangeLog log, long now) {
    ConsumerSettings settings = context.settings();
    this.state = context.state();
    this.events = context.events();
    this.log = log;
    concurrency = settings.concurrency();
    unordered = settings.ordering() == Ordering.NONE;
    enabled = !settings.exceptions().backOff().isEmpty();
    lastRetryDelayNanos = settings.delayAfter(Integer.MAX_VALUE).toNanos();
    rule = new BackOffRule(concurrency, lastRetryDelayNanos, new SplittableRandom(), now);
    maxOutage = new MaxOutage(settings);
    failedNanos = now;
    skippedNanos = now;
    normalNanos = now;
    loggedLimit = concurrency;
  }

  public BackOffRule rule() {
    assert state.isLocked();
    return rule;
  }

  public MaxOutage maxOutage() {
    return maxOutage;
  }

  public int limit() {
    assert state.isLocked();
    return rule.limit();
  }

  void callStarted(long now) {
    assert state.isLocked();
    if (enabled) {
      rule.callStarted(now);
    }
  }

  void callEnded(List<InboundDelivery> messages, long now) {
    assert state.isLocked();
    if (enabled) {
      rule.callEnded(messages.get(0).startedNanos(), now);
    }
  }

  void recordResultsOfCall(List<InboundDelivery> messages, long now) {
    if (enabled) {
      recordResults(messages, messages.get(0).startedNanos(), now);
    }
  }

  /** Passes the results of a call to the rule, and to {@link MaxOutage}. */
  public void recordResults(List<InboundDelivery> messages, long startedNanos, long now) {
    assert state.isLocked();
    long pauseBefore = rule.pauseLeft(now);

    for (int i = 0; i < messages.size(); i++) {
      FailureDecision decision = messages.get(i).decision();
      if (decision != null && decision.kind() == FailureDecision.Kind.BACK_OFF) {
        lastFailure = decision.cause();
        failedNanos = now;

        rule.pause(Objects.requireNonNullElse(decision.delay(), Duration.ZERO).toNanos(), now);
      }
    }
    rule.recordResults(messages, startedNanos, now);
    maxOutage.recordResults(messages, now);
    String fall = failedNanos == now ? FAILED : "a hanging call has ended";
    logLimit(limit() > loggedLimit ? "calls succeed" : fall);
    String pause = rule.isOutage() ? FAILED : "the handler has called retryAfter";
    log.changed("pause in ms", pauseBefore / 1_000_000, rule.pauseLeft(now) / 1_000_000, pause);
  }

  /**
   * Called by the timer, which must not hold the lock. Lets one more call start if the others hang.
   */
  public void tick(long now) {
    if (state.locked(() -> allowsOneMore(now))) {
      state.wake();
    }
    Change change = state.locked(() -> change(now));
    if (change != null) {
      events.report(change.type, change.text, change.cause);
    }
  }

  private boolean allowsOneMore(long now) {
    boolean oneMore = rule.tick(now);
    logLimit("the running calls hang");
    return oneMore;
  }

  private void logLimit(String reason) {
    log.changed("handler limit", loggedLimit, limit(), reason);
    loggedLimit = limit();
  }

  public void add(InboundDelivery d) {
    assert state.isLocked();
    waiting.add(d);
  }

  /** For tests. Ends the pause, and the delays of the waiting messages. */
  public void skipWaits(long now) {
    List<InboundDelivery> all = removeAll(); // their order depends on skippedNanos
    skippedNanos = now;
    waiting.addAll(all);
    rule.skipPause(now);
  }

  /** For tests. Acts as if no call had been made yet. */
  public void forgetCalls(long now) {
    assert state.isLocked();
    rule = new BackOffRule(concurrency, lastRetryDelayNanos, new SplittableRandom(), now);
    lastFailure = null;
    logLimit("a test has reset the consumer");
  }

  public boolean hasWaiting() {
    assert state.isLocked();
    return !waiting.isEmpty();
  }

  /**
   * Returns whether a waiting message may start. Other messages go first, because a waiting one may
   * itself have caused its failure. {@code alone} says that there is no other.
   */
  public boolean isDue(long now, boolean alone) {
    assert state.isLocked();
    InboundDelivery first = waiting.peek();
    if (first == null) {
      return false;
    }
    OutageFailure last = lastFailureOf(first);
    boolean hasWaitedAlone = now - last.nanos() >= ALONE_NANOS && !awaitsNewMessage(now);
    return now - dueNanos(first) >= 0
        && (rule.othersSucceededSince(last) || (alone && (isSkipped(last) || hasWaitedAlone)));
  }

  /**
   * An unordered consumer may have unsubscribed during a pause. If a waiting message failed again
   * as soon as each pause ends, no other message could ever arrive.
   */
  private boolean awaitsNewMessage(long now) {
    return unordered && rule.isProbing(now) && rule.sincePause(now) < RESUBSCRIBE_NANOS;
  }

  /** Returns when to ask {@link #isDue} again if no other message comes. */
  public long nextCheckNanos(long now) {
    assert state.isLocked();
    InboundDelivery first = waiting.peek();
    return now + Math.max(ALONE_NANOS, first == null ? 0 : dueNanos(first) - now);
  }

  private long dueNanos(InboundDelivery d) {
    OutageFailure last = lastFailureOf(d);
    return last.nanos() + (isSkipped(last) ? 0 : last.delayNanos());
  }

  private boolean isSkipped(OutageFailure failure) {
    return skippedNanos - failure.nanos() > 0;
  }

  private static OutageFailure lastFailureOf(InboundDelivery d) {
    return Objects.requireNonNull(d.outage().last());
  }

  /** Removes and returns the waiting message that {@link #isDue}, or null. */
  public @Nullable InboundDelivery poll(long now, boolean alone) {
    return isDue(now, alone) ? waiting.remove() : null;
  }

  /** Removes and returns all waiting messages, due or not. */
  public List<InboundDelivery> removeAll() {
    assert state.isLocked();
    List<InboundDelivery> all = List.copyOf(waiting);
    waiting.clear();
    return all;
  }

  public void clear() {
    assert state.isLocked();
    waiting.clear();
  }

  private record Change(Event.Type type, String text, @Nullable Throwable cause) {}

  /** Returns null unless backing off has begun or ended. */
  private @Nullable Change change(long now) {
    boolean waits = hasWaiting() || rule.wantsNothing(now);
    if (!rule.isReduced(now) || (!waits && now - failedNanos > QUIET_NANOS)) {
      normalNanos = now;
    }
    boolean before = reported;
    reported = now - normalNanos >= REPORT_AFTER_NANOS;
    if (reported == before) {
      return null;
    }
    return reported
        ? new Change(
            Event.Type.BACKING_OFF,
            describe(now)
                + ". Messages wait, and these failures do not count towards maxAttempts"
                + (maxOutage.isSet() ? " until maxOutage has passed" : ""),
            lastFailure)
        : new Change(
            Event.Type.BACK_OFF_ENDED,
            rule.isReduced(now)
                ? "no exception has matched backOffOn for 10 s. The next message shows whether the"
                    + " outage is over"
                : "the handler succeeds again, and the consumer no longer backs off",
            null);
  }

  private String describe(long now) {
    long pause = rule.pauseLeft(now);
    if (pause > 0 && !rule.isOutage()) {
      return "a service that the handler calls has asked for a pause, which ends in "
          + time(Duration.ofNanos(pause));
    }
    return "a service that the handler calls is "
        + (rule.isOutage() ? "down" : "overloaded")
        + ", so "
        + limit()
        + " of "
        + concurrency
        + " handlers may run";
  }

  /** {@code prefetchRemedy} is null unless messages that keep failing may fill the prefetch. */
  public Optional<Finding> finding(long now, @Nullable String prefetchRemedy) {
    assert state.isLocked();
    Throwable failure = lastFailure;
    if (!reported || failure == null) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "backing-off",
            describe(now),
            List.of(
                "the last error: " + failure.getClass().getName(),
                maxOutage.describeLatest(now),
                "backing off for " + time(Duration.ofNanos(now - normalNanos))),
            "check the database or service. The consumer returns to full speed by itself"
                + ". If a bad message may be the cause, "
                + maxOutage.advice()
                + (prefetchRemedy == null
                    ? ""
                    : ". If only some hosts are down, their messages may fill the prefetch. Then "
                        + prefetchRemedy)));
  }
}
