package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.bytes;
import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.percent;
import static io.floatvalve.internal.health.TextFormat.rate;
import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_MESSAGES;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_SILENCE;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.SHORT_SILENCE;

import io.floatvalve.internal.health.BrokerStatistics;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Overdue;
import io.floatvalve.internal.health.ConsumerSnapshot.Recent;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.ConsumerStatus.State;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.LastCalls;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.health.Timing;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The rules of {@link ConsumerRules} that explain why handlers do not keep up with the messages:
 * they are not started, are slow, are all busy, or are held back by the memory limit.
 */
final class HandlerRules {
  private static final Duration LONG_HANDLING = Duration.ofMillis(250);
  private static final Duration MIN_SLOWER_HANDLING = Duration.ofMillis(5);
  private static final double BUSY_SHARE = 0.9;
  private static final double ALWAYS_BUSY_SHARE = 0.98;
  private static final int SLOWER_FACTOR = 3;
  private static final double LASTING_FACTOR = 1.75;
  private static final int MIN_EARLIER_SAMPLES = 50;
  private static final int MIN_CALLS = 10;

  private HandlerRules() {}

  static Optional<Finding> handlersNotStarted(ConsumerSnapshot s) {
    if (s.status().state() != State.RUNNING || !s.hasLasted(s.notStarted().since(), MIN_SILENCE)) {
      return Optional.empty();
    }
    String error = s.notStarted().error();
    return Optional.of(
        new Finding(
            "handlers-not-started",
            "the executor of this consumer has not started a handler for "
                + time(s.notStarted().since()),
            List.of(
                error.isEmpty()
                    ? "the executor threw no exception"
                    : "the executor rejects handlers with " + error,
                count(s.status().allWaiting(), "message") + " waiting for a handler"),
            error.isEmpty()
                ? "check whether all threads of the executor are busy, or whether it drops tasks"
                : "check whether the executor was shut down or its queue is full"));
  }

  static Optional<Finding> memoryLimit(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    double limit = CommonFindings.NEAR_LIMIT_SHARE * s.limits().maxBytes();
    if ((status.buffer().bytes() < limit && status.unsettled().bytes() < limit)
        || !isSaturated(s)) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "memory-limit",
            "the memory limit of "
                + bytes(s.limits().maxBytes())
                + " is nearly reached: "
                + bytes(status.buffer().bytes())
                + " wait for a handler, "
                + bytes(status.unsettled().bytes())
                + " are in handlers or wait for their key or retry",
            List.of(status.allWaiting() + " messages wait for a handler"),
            "make the handlers faster, add consumers, or raise memoryLimit if the heap allows it"));
  }

  static Optional<Finding> handlerSlow(ConsumerSnapshot s) {
    boolean stuckOne = s.overdue().count() > 0 && !s.overdue().thread().isEmpty();
    if (!stuckOne && (s.isBackingOff() || s.waitsForPublishes() || !isSaturated(s) || !isSlow(s))) {
      return Optional.empty();
    }
    Overdue overdue = s.overdue();
    Duration median = isSuddenlySlower(s) ? recentHandling(s).p50() : s.recent().lastCalls().p50();
    return Optional.of(
        new Finding(
            "handler-slow",
            !stuckOne
                ? "handlers are slow: "
                    + (isSlower(s)
                        ? time(median)
                            + " for a message (median), was "
                            + time(s.handlingBefore().p50())
                            + " before"
                        : "none has finished in the last seconds")
                : overdue.message() + " has been in its handler for " + time(overdue.age()),
            List.of(
                s.status().handlers().calls()
                    + " of "
                    + s.limits().concurrency()
                    + " handlers are busy, messages that wait in memory: "
                    + s.status().allWaiting()
                    + ", at the broker: "
                    + backlog(s),
                (s.status().settled() == 0
                        ? "no message has been processed yet"
                        : "the last message was processed " + time(s.since().settled()) + " ago")
                    + (overdue.thread().isEmpty() ? "" : "; thread: " + overdue.thread())
                    + (overdue.key().isEmpty() ? "" : "; messages with its key wait behind it")),
            "check the database, lock or service that the handlers wait for. If they block a thread,"
                + " explain() shows where they wait",
            overdue.key()));
  }

  /** A consumer prefetches little for slow handlers, so most of its backlog is at the broker. */
  private static String backlog(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    return view == null || view.undelivered().isEmpty()
        ? "unknown"
        : Long.toString(s.undelivered());
  }

  /** The handler of a pull consumer is the code between two polls. */
  static Finding slowPolling(ConsumerSnapshot s, long waiting) {
    return new Finding(
        "handler-slow",
        "the application has finished no message of this pull consumer for "
            + time(s.since().settled()),
        List.of(
            count(waiting, "message") + " waiting",
            s.status().inHandlers() + " polled and not acknowledged"),
        "take a thread dump to see what the thread that calls poll waits for");
  }

  static Optional<Finding> handlersBusy(ConsumerSnapshot s) {
    // More handlers would only fail faster.
    if (!isSaturated(s)
        || isSlow(s)
        || s.waitsForPublishes()
        || s.busyShare() < BUSY_SHARE
        || FailureRules.isNothingSucceeding(s)) {
      return Optional.empty();
    }
    Recent recent = s.recent();
    return Optional.of(
        new Finding(
            "handlers-busy",
            "all "
                + s.limits().concurrency()
                + " handlers are busy ("
                + percent(s.busyShare())
                + " of the time) at "
                + rate(TextFormat.perSecond(s.recently(ConsumerStatus::settled), recent.length()))
                + " messages per second, and more messages wait",
            List.of(
                "a message takes "
                    + time(
                        (recent.handling().count() > 0 ? recent.handling() : s.handlingBefore())
                            .p50())
                    + " (median)",
                s.status().allWaiting()
                    + " messages wait in memory, for "
                    + time(recent.waited().p50())
                    + " each",
                "messages have waited without a break for " + time(s.since().queueEmpty())),
            s.waitsForCallbacks()
                ? "the handlers wait for slow callbacks of publishAsync. Run that work with"
                    + " thenAcceptAsync and an executor of your own"
                : "raise concurrency if handlers mostly wait for I/O, but keep it below the size of"
                    + " their connection pool; add consumers if they mostly use the CPU"));
  }

  /** Returns whether messages wait because the handlers are busy. */
  static boolean isSaturated(ConsumerSnapshot s) {
    long waiting = s.status().allWaiting() + s.undelivered();
    if (s.status().state() != State.RUNNING || s.limits().pulls() || waiting == 0) {
      return false;
    }
    double enough = s.undelivered() >= s.limits().maxHandlers() ? BUSY_SHARE : ALWAYS_BUSY_SHARE;
    boolean noBreak =
        s.busyShare() >= enough
            && s.recent().length().compareTo(ConsumerSnapshot.LASTING) >= 0
            && s.longestPause().compareTo(SHORT_SILENCE) < 0;
    return noBreak
        || (s.hasLasted(s.since().queueEmpty(), ConsumerSnapshot.LASTING)
            && (s.busyShare() >= BUSY_SHARE
                || s.status().inHandlers() >= s.limits().maxHandlers()
                || s.status().allWaitingInEngine() >= MIN_MESSAGES));
  }

  private static boolean isSlow(ConsumerSnapshot s) {
    boolean none =
        s.status().handlers().calls() > 0
            && s.recent().handling().count() == 0
            && s.hasStoodStill(MIN_SILENCE);
    return none || isSlower(s);
  }

  /**
   * Returns the handling time of the last second, or of a longer period if there are no samples.
   */
  private static Timing recentHandling(ConsumerSnapshot s) {
    Timing lastSecond = s.recent().handlingLastSecond();
    return lastSecond.count() > 0 ? lastSecond : s.recent().handling();
  }

  private static boolean isSlower(ConsumerSnapshot s) {
    return (isSuddenlySlower(s) || hasStayedSlower(s)) && isBeyondChance(s);
  }

  /**
   * With uneven calls, a median can be high by chance. But hardly ever do half of the last 20 calls
   * belong to the slowest tenth, or all of them take twice the median, or recent calls take twice
   * the 99th percentile.
   */
  private static boolean isBeyondChance(ConsumerSnapshot s) {
    LastCalls.Latest last = s.recent().lastCalls();
    Timing before = s.handlingBefore();
    return last.count() >= MIN_CALLS
        && (last.p50().compareTo(before.p90()) > 0
            || last.shortest().compareTo(before.p50().multipliedBy(2)) > 0
            || recentHandling(s).p50().compareTo(before.p99().multipliedBy(2)) > 0);
  }

  /** Too few long calls end in one second to show that they take twice as long. */
  private static boolean hasStayedSlower(ConsumerSnapshot s) {
    Duration now = s.recent().lastCalls().p50();
    Timing before = s.handlingBefore();
    // Of the first calls, the short ones end first. So each handler must have made several.
    return before.count() >= Math.max(MIN_EARLIER_SAMPLES, 4L * s.limits().concurrency())
        && now.compareTo(LONG_HANDLING) >= 0
        && (double) now.toNanos() >= LASTING_FACTOR * (double) before.p50().toNanos();
  }

  private static boolean isSuddenlySlower(ConsumerSnapshot s) {
    Duration now = recentHandling(s).p50();
    Timing before = s.handlingBefore();
    return before.count() >= (now.compareTo(LONG_HANDLING) >= 0 ? MIN_CALLS : MIN_EARLIER_SAMPLES)
        && now.compareTo(MIN_SLOWER_HANDLING) >= 0
        && now.compareTo(before.p50().multipliedBy(SLOWER_FACTOR)) >= 0;
  }
}
