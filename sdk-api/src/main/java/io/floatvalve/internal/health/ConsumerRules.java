package io.floatvalve.internal.health;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.BrokerStatistics.Spread;
import io.floatvalve.internal.health.ConsumerSnapshot.Current;
import io.floatvalve.internal.health.ConsumerSnapshot.Limits;
import io.floatvalve.internal.health.ConsumerSnapshot.Recent;
import io.floatvalve.internal.health.ConsumerSnapshot.State;
import io.floatvalve.internal.health.DeliveryFinding.ManyRedeliveries.Cause;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Finds the problems of a consumer. Each rule is a function that finds one kind of problem in a
 * snapshot.
 *
 * <p>Three conditions prevent false alarms. Pauses of this process, such as garbage collections,
 * are not counted. Messages must have waited for {@link ConsumerSnapshot#LASTING}, so that a short
 * burst is not reported. A consumer that receives nothing has a problem only if the broker's
 * statistics show waiting messages.
 */
final class ConsumerRules {
  private static final Duration MIN_SILENCE = Duration.ofSeconds(2);
  static final Duration SHORT_SILENCE = Duration.ofSeconds(1);
  private static final Duration LONG_SILENCE = Duration.ofSeconds(5);

  private static final Duration MAX_STATISTICS_AGE = Duration.ofSeconds(10);

  private static final Duration SLOW_HANDLING = Duration.ofMillis(250);
  private static final Duration MIN_SLOWER_HANDLING = Duration.ofMillis(5);
  private static final double BUSY_SHARE = 0.9;
  private static final double ALWAYS_BUSY_SHARE = 0.98;
  private static final double NEAR_LIMIT_SHARE = 0.8;
  private static final int SLOWER_FACTOR = 3;
  private static final int MIN_FAILED_ATTEMPTS = 3;
  private static final int MIN_MESSAGES = 10;
  private static final int MIN_EARLIER_SAMPLES = 50;
  private static final int MIN_UNACKED_ELSEWHERE = 32;
  private static final int MIN_BATCHES = 3;

  /**
   * The order matters: a rule for a cause comes before the rules for its consequences, so that the
   * cause is reported first.
   */
  private static final List<Function<ConsumerSnapshot, Optional<Finding>>> RULES =
      List.of(
          ConsumerRules::notConnected,
          ConsumerRules::handlersNotStarted,
          ConsumerRules::handlersFailing,
          ConsumerRules::unacknowledgedLimit,
          ConsumerRules::manyRedeliveries,
          ConsumerRules::ackTimeoutTooShort,
          ConsumerRules::failedMessagesStuck,
          ConsumerRules::batchesPartlyAcknowledged,
          ConsumerRules::notAcknowledged,
          ConsumerRules::memoryLimit,
          ConsumerRules::handlerSlow,
          ConsumerRules::handlersBusy,
          ConsumerRules::deliveryThrottled,
          ConsumerRules::prefetchUsedUp,
          ConsumerRules::keysDraining,
          ConsumerRules::otherConsumerHasMessages,
          ConsumerRules::brokerNotDelivering,
          ConsumerRules::waitingForRetry,
          ConsumerRules::orderNotKept,
          ConsumerRules::rateLimitNear,
          ConsumerRules::restricted);

  private ConsumerRules() {}

  static List<Finding> find(ConsumerSnapshot s) {
    if (s.state() == State.ENDING || s.state() == State.NOT_STARTED) {
      return List.of();
    }
    List<Finding> found = new ArrayList<>(0);
    for (Function<ConsumerSnapshot, Optional<Finding>> rule : RULES) {
      rule.apply(s).ifPresent(found::add);
    }
    if (found.isEmpty()) {
      stalledForUnknownReason(s).ifPresent(found::add);
    }
    return found;
  }

  static Explanation.State state(ConsumerSnapshot s) {
    return switch (s.state()) {
      case ENDING -> Explanation.State.ENDING;
      case NOT_STARTED, PAUSED -> Explanation.State.WAITING;
      case RECOVERING -> Explanation.State.DISCONNECTED;
      case RUNNING -> {
        boolean moved =
            s.recent().settled() > 0
                || s.recent().polled() > 0
                || !hasLasted(s, s.since().settled(), MIN_SILENCE);
        boolean work = hasWork(s) || undelivered(s) > 0;
        yield work
            ? moved ? Explanation.State.FLOWING : Explanation.State.STALLED
            : s.recent().polled() > 0 ? Explanation.State.FLOWING : Explanation.State.IDLE;
      }
    };
  }

  /** Returns whether messages wait in this process, or are being handled. */
  static boolean hasWork(ConsumerSnapshot s) {
    Current current = s.current();
    return current.waiting() > 0 || current.inHandlers() > 0 || current.copying() > 0;
  }

  private static Optional<Finding> notConnected(ConsumerSnapshot s) {
    boolean disconnected = s.state() == State.RECOVERING;
    return disconnected
        ? Optional.of(
            new Finding.NotConnected(
                Certainty.CERTAIN,
                s.current().lastLoss(),
                s.current().refusal(),
                s.current().reopened()))
        : Optional.empty();
  }

  private static Optional<Finding> handlersNotStarted(ConsumerSnapshot s) {
    return s.state() == State.RUNNING && hasLasted(s, s.notStarted().since(), MIN_SILENCE)
        ? Optional.of(
            new HandlerFinding.HandlersNotStarted(
                Certainty.CERTAIN,
                s.notStarted().since(),
                s.notStarted().error(),
                s.current().waiting()))
        : Optional.empty();
  }

  private static boolean isFailing(ConsumerSnapshot s) {
    return s.failing().attempts() >= MIN_FAILED_ATTEMPTS
        && hasLasted(s, s.failing().since(), MIN_SILENCE);
  }

  private static Optional<Finding> handlersFailing(ConsumerSnapshot s) {
    return isFailing(s)
        ? Optional.of(
            new HandlerFinding.HandlersFailing(
                Certainty.CERTAIN,
                s.failing().attempts(),
                s.failing().since(),
                s.failing().source(),
                s.failing().error()))
        : Optional.empty();
  }

  private static Optional<Finding> unacknowledgedLimit(ConsumerSnapshot s) {
    Member own = own(s.view());
    if (own != null && own.blockedOnUnacked()) {
      long unacked = own.unacked().orElse(unsettled(s));
      long limit = s.view() == null ? 0 : s.view().unackedLimit().orElse(0);
      // The broker resumes delivery when the number of unacknowledged messages has fallen to half
      // of the limit.
      long more = limit == 0 ? 0 : Math.max(1, unacked - limit / 2);
      return Optional.of(
          new DeliveryFinding.UnacknowledgedLimit(
              Certainty.CERTAIN, unacked, limit, more, false, s.since().settled()));
    }
    Limits limits = s.limits();
    if (limits.pulls()
        && s.current().refusing()
        && s.current().inHandlers() >= limits.maxHandlers()
        && hasLasted(s, s.since().settled(), MIN_SILENCE)) {
      return Optional.of(
          new DeliveryFinding.UnacknowledgedLimit(
              Certainty.CERTAIN,
              s.current().inHandlers(),
              limits.maxHandlers(),
              s.current().inHandlers() - limits.maxHandlers() + 1L,
              true,
              s.since().settled()));
    }
    return Optional.empty();
  }

  private static Optional<Finding> manyRedeliveries(ConsumerSnapshot s) {
    Recent recent = s.recent();
    long all = recent.polled() + Math.max(0, recent.retried() - recent.redelivered());
    long repeated = Math.max(recent.redelivered(), Math.min(all, recent.retried()));
    // After a reconnection, the broker redelivers all unacknowledged messages. These redeliveries
    // are ignored.
    boolean openLongEnough = hasLasted(s, s.since().opened(), LONG_SILENCE);
    if (repeated < MIN_MESSAGES || 2 * repeated < all || !openLongEnough) {
      return Optional.empty();
    }
    Duration timeout = s.limits().ackTimeout();
    Duration handling = longer(s.handlingSinceStart().p999(), s.overdue().age());
    boolean tooShort =
        !timeout.isZero()
            && (handling.compareTo(timeout) >= 0 || 2 * recent.duplicates() > repeated);
    boolean attempts = 4 * (recent.retried() + recent.rejected()) >= repeated;
    Cause cause = tooShort ? Cause.ACK_TIMEOUT : attempts ? Cause.ATTEMPTS : Cause.UNKNOWN;
    if (cause == Cause.ATTEMPTS && isFailing(s)) {
      // The rule `handlersFailing` reports this problem.
      return Optional.empty();
    }
    return Optional.of(
        new DeliveryFinding.ManyRedeliveries(
            cause == Cause.UNKNOWN ? Certainty.LIKELY : Certainty.CERTAIN,
            cause,
            repeated,
            all,
            recent.retried(),
            recent.duplicates(),
            timeout,
            handling));
  }

  private static Optional<Finding> restricted(ConsumerSnapshot s) {
    String note = s.limits().note();
    return note.isEmpty()
        ? Optional.empty()
        : Optional.of(new DeliveryFinding.Restricted(Certainty.CERTAIN, note));
  }

  private static Optional<Finding> ackTimeoutTooShort(ConsumerSnapshot s) {
    Duration timeout = s.limits().ackTimeout();
    Duration handling = longer(s.handlingSinceStart().p999(), s.overdue().age());
    return timeout.isZero() || handling.compareTo(timeout) < 0
        ? Optional.empty()
        : Optional.of(
            new DeliveryFinding.AckTimeoutTooShort(
                Certainty.CERTAIN, timeout, handling, s.handlingSinceStart().count()));
  }

  private static Optional<Finding> failedMessagesStuck(ConsumerSnapshot s) {
    boolean failing =
        // Attempts to move a message can be rare. So a long time without a settled message also
        // counts.
        s.recent().copiesFailed() > 0 || hasLasted(s, s.since().settled(), LONG_SILENCE);
    return !failing || s.current().copying() == 0
        ? Optional.empty()
        : Optional.of(
            new HandlerFinding.FailedMessagesStuck(
                Certainty.CERTAIN,
                s.recent().copiesFailed(),
                s.current().copying(),
                s.recent().length()));
  }

  private static Optional<Finding> batchesPartlyAcknowledged(ConsumerSnapshot s) {
    return s.current().partlyAcked() < MIN_BATCHES || s.overdue().count() < MIN_BATCHES
        ? Optional.empty()
        : Optional.of(
            new DeliveryFinding.BatchesPartlyAcknowledged(
                Certainty.CERTAIN,
                s.current().partlyAcked(),
                s.overdue().count(),
                s.overdue().message(),
                s.overdue().age()));
  }

  private static Optional<Finding> notAcknowledged(ConsumerSnapshot s) {
    if (s.overdue().count() == 0 || !s.overdue().thread().isEmpty()) {
      return Optional.empty();
    }
    boolean othersSettled = s.recent().settled() > 0;
    return Optional.of(
        new HandlerFinding.NotAcknowledged(
            othersSettled ? Certainty.LIKELY : Certainty.POSSIBLE,
            s.overdue().message(),
            s.overdue().key(),
            s.overdue().age(),
            s.overdue().count(),
            s.overdue().limit(),
            s.recent().settled()));
  }

  private static Optional<Finding> memoryLimit(ConsumerSnapshot s) {
    Current current = s.current();
    double limit = NEAR_LIMIT_SHARE * s.limits().maxBytes();
    return (current.bufferedBytes() < limit && current.unsettledBytes() < limit) || !isSaturated(s)
        ? Optional.empty()
        : Optional.of(
            new HandlerFinding.MemoryLimit(
                Certainty.CERTAIN,
                current.bufferedBytes(),
                current.unsettledBytes(),
                s.limits().maxBytes(),
                current.waiting()));
  }

  private static Optional<Finding> handlerSlow(ConsumerSnapshot s) {
    boolean stuckOne = s.overdue().count() > 0 && !s.overdue().thread().isEmpty();
    if (!stuckOne && (!isSaturated(s) || !isSlow(s))) {
      return Optional.empty();
    }
    return Optional.of(
        new HandlerFinding.HandlerSlow(
            Certainty.LIKELY,
            s.limits().maxHandlers(),
            s.current().inHandlers(),
            recentHandling(s).p50(),
            isSlower(s) ? s.handlingBefore().p50() : Duration.ZERO,
            s.since().settled(),
            stuckOne ? s.overdue().message() : "",
            s.overdue().key(),
            s.overdue().thread(),
            s.overdue().age(),
            s.current().waiting()));
  }

  private static Optional<Finding> handlersBusy(ConsumerSnapshot s) {
    if (!isSaturated(s) || isSlow(s) || s.recent().busyShare() < BUSY_SHARE) {
      return Optional.empty();
    }
    return Optional.of(
        new HandlerFinding.HandlersBusy(
            Certainty.LIKELY,
            s.limits().maxHandlers(),
            s.recent().busyShare(),
            s.recent().handling().p50(),
            perSecond(s.recent().settled(), s.recent().length()),
            s.current().waiting(),
            s.since().queueEmpty(),
            s.recent().waited().p50()));
  }

  private static Optional<Finding> deliveryThrottled(ConsumerSnapshot s) {
    OptionalLong reported = s.view() == null ? OptionalLong.empty() : s.view().dispatchThrottled();
    boolean confirmed = reported.orElse(0) > 0 || s.throttle().level() == Throttle.Level.CONFIRMED;
    if ((!confirmed && !s.throttle().isLikely()) || isSaturated(s)) {
      return Optional.empty();
    }
    String evidence =
        reported.orElse(0) > 0
            ? "a rate limit of the broker has delayed " + reported.getAsLong() + " deliveries"
            : s.throttle().evidence();
    return Optional.of(
        new DeliveryFinding.DeliveryThrottled(
            s.throttle().certainty(confirmed),
            evidence,
            s.current().unusedPrefetch(),
            s.recent().age().p50()));
  }

  private static Optional<Finding> prefetchUsedUp(ConsumerSnapshot s) {
    Current current = s.current();
    OptionalLong undelivered = s.view() == null ? OptionalLong.empty() : s.view().undelivered();
    Member own = own(s.view());
    OptionalLong unusedPrefetch = own == null ? OptionalLong.empty() : own.unusedPrefetch();
    boolean reported = unusedPrefetch.isPresent() && undelivered.orElse(0) > 0;
    boolean isUsedUp = reported && unusedPrefetch.getAsLong() <= 0;
    if (s.state() != State.RUNNING
        || current.prefetch() <= 0
        || current.waiting() > 0
        || current.inHandlers() + current.copying() >= s.limits().maxHandlers()
        || !hasLasted(s, s.since().arrived(), MIN_SILENCE)
        || (current.unusedPrefetch() > 0 && !isUsedUp)
        || (undelivered.isPresent() && undelivered.getAsLong() == 0)
        || isBlocked(s)) {
      return Optional.empty();
    }
    return Optional.of(
        new DeliveryFinding.PrefetchUsedUp(
            reported ? Certainty.CERTAIN : Certainty.LIKELY,
            current.prefetch(),
            isUsedUp ? (int) unusedPrefetch.getAsLong() : current.unusedPrefetch(),
            current.unsent(),
            s.recent().broken(),
            s.since().arrived()));
  }

  private static Optional<Finding> keysDraining(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null || view.drainingKeys().orElse(0) == 0) {
      return Optional.empty();
    }
    return Optional.of(
        new DeliveryFinding.KeysDraining(
            hasLasted(s, s.since().arrived(), SHORT_SILENCE) ? Certainty.CERTAIN : Certainty.LIKELY,
            view.drainingKeys().getAsLong(),
            view.drainingUnacked().orElse(0),
            view.drainingHolder(),
            view.undelivered().orElse(0)));
  }

  private static Optional<Finding> otherConsumerHasMessages(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null
        || !looksIdle(s, SHORT_SILENCE)
        || mayBeStandby(view)
        || view.undelivered().orElse(1) > 0) {
      return Optional.empty();
    }
    Member busiest = null;
    for (Member each : view.consumers()) {
      if (!each.own()
          && each.unacked().orElse(0) >= MIN_UNACKED_ELSEWHERE
          && (busiest == null || each.unacked().orElse(0) > busiest.unacked().orElse(0))) {
        busiest = each;
      }
    }
    return busiest == null
        ? Optional.empty()
        : Optional.of(
            new DeliveryFinding.OtherConsumerHasMessages(
                Certainty.CERTAIN,
                busiest.name(),
                busiest.unacked().orElse(0),
                busiest.unusedPrefetch(),
                view.backlog().orElse(0),
                s.current().unusedPrefetch(),
                s.since().arrived()));
  }

  private static Optional<Finding> brokerNotDelivering(ConsumerSnapshot s) {
    BrokerStatistics view = s.view();
    if (view == null
        || view.undelivered().orElse(0) == 0
        || s.current().unusedPrefetch() <= 0
        || !looksIdle(s, MIN_SILENCE)
        || isBlocked(s)
        || mayBeStandby(view)
        || view.drainingKeys().orElse(0) > 0
        || view.dispatchThrottled().orElse(0) > 0) {
      return Optional.empty();
    }
    Member own = own(view);
    OptionalLong unusedPrefetch = own == null ? OptionalLong.empty() : own.unusedPrefetch();
    if (unusedPrefetch.isPresent() && unusedPrefetch.getAsLong() <= 0) {
      // The rule `prefetchUsedUp` reports this problem.
      return Optional.empty();
    }
    return Optional.of(
        new DeliveryFinding.BrokerNotDelivering(
            Certainty.LIKELY,
            view.undelivered().getAsLong(),
            s.current().unusedPrefetch(),
            s.since().arrived(),
            view.source()));
  }

  private static Optional<Finding> orderNotKept(ConsumerSnapshot s) {
    Ordering ordering = s.limits().ordering();
    Recent recent = s.recent();
    String order = ordering == Ordering.TOTAL ? "in total" : "by key";
    if (ordering == Ordering.BY_KEY
        && recent.withoutKey() >= MIN_MESSAGES
        && 2 * recent.withoutKey() >= recent.polled()) {
      return Optional.of(
          new DeliveryFinding.OrderNotKept(
              Certainty.CERTAIN,
              order,
              "messages without a key have no order",
              recent.withoutKey(),
              recent.polled()));
    }
    BrokerStatistics view = s.view();
    if (view == null || view.consumers().size() < 2 || ordering == Ordering.NONE) {
      return Optional.empty();
    }
    boolean contradicts =
        view.spread() == Spread.SHARED
            || (ordering == Ordering.TOTAL && view.spread() == Spread.BY_KEY);
    return contradicts
        ? Optional.of(
            new DeliveryFinding.OrderNotKept(
                Certainty.CERTAIN,
                order,
                "the broker distributes messages to "
                    + view.consumers().size()
                    + " consumers without keeping the order",
                recent.polled(),
                recent.polled()))
        : Optional.empty();
  }

  private static Optional<Finding> rateLimitNear(ConsumerSnapshot s) {
    return rateLimitNear(s.peaks());
  }

  static Optional<Finding> rateLimitNear(@Nullable Peaks peaks) {
    return peaks == null || peaks.peakPerSecond() < NEAR_LIMIT_SHARE * peaks.quotaPerSecond()
        ? Optional.empty()
        : Optional.of(
            new Finding.RateLimitNear(
                Certainty.CERTAIN,
                peaks.of(),
                peaks.peakPerSecond(),
                peaks.averagePerSecond(),
                peaks.quotaPerSecond()));
  }

  private static Optional<Finding> waitingForRetry(ConsumerSnapshot s) {
    Current current = s.current();
    return s.state() == State.RUNNING
            && current.waitingInEngine() > 0
            && current.inHandlers() == 0
            && current.copying() == 0
            && hasLasted(s, s.since().settled(), MIN_SILENCE)
        ? Optional.of(
            new HandlerFinding.WaitingForRetry(
                Certainty.LIKELY, current.waitingInEngine(), s.since().settled()))
        : Optional.empty();
  }

  private static Optional<Finding> stalledForUnknownReason(ConsumerSnapshot s) {
    Current current = s.current();
    long waiting = current.waiting() + (current.inHandlers() == 0 ? (long) current.copying() : 0);
    BrokerStatistics view = s.view();
    if (waiting == 0
        && view != null
        && !mayBeStandby(view)
        && hasLasted(s, s.since().arrived(), MAX_STATISTICS_AGE)
        && hasLasted(s, s.since().settled(), MAX_STATISTICS_AGE)) {
      waiting = undelivered(s);
    }
    return waiting > 0 && state(s) == Explanation.State.STALLED
        ? Optional.of(
            new Finding.StalledForUnknownReason(Certainty.POSSIBLE, waiting, s.since().settled()))
        : Optional.empty();
  }

  /** Returns whether messages wait because the handlers are busy. */
  private static boolean isSaturated(ConsumerSnapshot s) {
    long waiting = s.current().waiting() + undelivered(s);
    if (s.state() != State.RUNNING || s.limits().pulls() || waiting == 0) {
      return false;
    }
    double enough = undelivered(s) >= s.limits().maxHandlers() ? BUSY_SHARE : ALWAYS_BUSY_SHARE;
    boolean noBreak =
        s.recent().busyShare() >= enough
            && s.recent().length().compareTo(ConsumerSnapshot.LASTING) >= 0
            && s.longestPause().compareTo(SHORT_SILENCE) < 0;
    return noBreak
        || (hasLasted(s, s.since().queueEmpty(), ConsumerSnapshot.LASTING)
            && (s.recent().busyShare() >= BUSY_SHARE
                || s.current().inHandlers() >= s.limits().maxHandlers()
                || s.current().waitingInEngine() >= MIN_MESSAGES));
  }

  private static boolean isSlow(ConsumerSnapshot s) {
    boolean none =
        s.recent().handling().count() == 0 && hasLasted(s, s.since().settled(), MIN_SILENCE);
    return none || isSlower(s) || recentHandling(s).p50().compareTo(SLOW_HANDLING) >= 0;
  }

  /**
   * Returns the handling time of the last second, or of a longer period if there are no samples.
   */
  private static Timing recentHandling(ConsumerSnapshot s) {
    Timing lastSecond = s.recent().handlingLastSecond();
    return lastSecond.count() > 0 ? lastSecond : s.recent().handling();
  }

  private static boolean isSlower(ConsumerSnapshot s) {
    Timing now = recentHandling(s);
    return s.handlingBefore().count() >= MIN_EARLIER_SAMPLES
        && now.count() > 0
        && now.p50().compareTo(MIN_SLOWER_HANDLING) >= 0
        && now.p50().compareTo(s.handlingBefore().p50().multipliedBy(SLOWER_FACTOR)) >= 0;
  }

  static boolean looksIdle(ConsumerSnapshot s, Duration silence) {
    return s.state() == State.RUNNING
        && s.current().waiting() == 0
        && s.current().inHandlers() == 0
        && hasLasted(s, s.since().arrived(), silence)
        && hasLasted(s, s.since().opened(), silence);
  }

  /**
   * Returns whether this consumer may be inactive, because the queue delivers to one consumer at a
   * time.
   */
  private static boolean mayBeStandby(BrokerStatistics view) {
    return view.spread() == Spread.ONE && (view.consumers().size() > 1 || own(view) == null);
  }

  private static boolean isBlocked(ConsumerSnapshot s) {
    Member own = own(s.view());
    return own != null && own.blockedOnUnacked();
  }

  /** Returns whether a period was long enough, not counting pauses of this process. */
  private static boolean hasLasted(ConsumerSnapshot s, Duration passed, Duration enough) {
    return passed.minus(s.longestPause()).compareTo(enough) >= 0;
  }

  static @Nullable Member own(@Nullable BrokerStatistics view) {
    if (view == null) {
      return null;
    }
    for (Member each : view.consumers()) {
      if (each.own()) {
        return each;
      }
    }
    return null;
  }

  private static long undelivered(ConsumerSnapshot s) {
    return s.view() == null ? 0 : s.view().undelivered().orElse(0);
  }

  static int unsettled(ConsumerSnapshot s) {
    return s.current().inHandlers() + s.current().waitingInEngine() + s.current().copying();
  }

  private static Duration longer(Duration a, Duration b) {
    return a.compareTo(b) >= 0 ? a : b;
  }

  static double perSecond(long count, Duration length) {
    return length.isZero() ? 0 : count * 1e9 / length.toNanos();
  }
}
