package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.rate;
import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.TextFormat.timeOrUnknown;

import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.health.FlowState;
import io.floatvalve.internal.health.PublisherSnapshot;
import io.floatvalve.internal.health.PublisherSnapshot.Recent;
import io.floatvalve.internal.health.PublisherStatus;
import io.floatvalve.internal.health.PublisherStatus.State;
import io.floatvalve.internal.health.TextFormat;
import io.floatvalve.internal.rate.BrokerLimitDetector;
import io.floatvalve.internal.spi.BrokerException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Diagnoses a publisher for {@code health} and {@code explain}. Each rule is a pure function that
 * looks for one kind of problem in a {@link PublisherSnapshot}, such as a blocked connection or
 * missing confirms, and returns a {@link Finding} with evidence and advice.
 */
public final class PublisherRules {
  private static final Duration MIN_SILENCE = Duration.ofSeconds(1);
  private static final Duration MIN_WAIT = Duration.ofSeconds(2);
  private static final Duration MAX_CONFIRM_TIME = Duration.ofSeconds(20);
  private static final int LATE_FACTOR = 5;
  private static final int MIN_CONFIRMS = 10;
  private static final long SLOW_LINK_BYTES_PER_MILLI = 100;

  /**
   * The order matters: a rule for a cause comes before the rules for its consequences, so that the
   * cause is reported first.
   */
  private static final List<Function<PublisherSnapshot, Optional<Finding>>> RULES =
      List.of(
          PublisherRules::notConnected,
          PublisherRules::connectionBlocked,
          PublisherRules::oneConfirmMissing,
          PublisherRules::brokerSilent,
          PublisherRules::publishingThrottled,
          PublisherRules::inFlightLimitLow,
          PublisherRules::messagesNotConfirmed,
          PublisherRules::callbacksWaiting,
          s -> CommonFindings.rateLimitNear(s.peaks()));

  private PublisherRules() {}

  public static List<Finding> find(PublisherSnapshot s) {
    if (state(s) == FlowState.ENDING) {
      return List.of();
    }
    List<Finding> found = new ArrayList<>(0);
    for (Function<PublisherSnapshot, Optional<Finding>> rule : RULES) {
      rule.apply(s).ifPresent(found::add);
    }
    if (found.isEmpty() && state(s) == FlowState.STALLED) {
      found.add(
          CommonFindings.stalledForUnknownReason(s.status().pending(), s.since().responded()));
    }
    return found;
  }

  public static FlowState state(PublisherSnapshot s) {
    return switch (s.status().state()) {
      case CLOSING, CLOSED -> FlowState.ENDING;
      case RECOVERING -> FlowState.DISCONNECTED;
      case BLOCKED -> FlowState.STALLED;
      case OPEN ->
          s.recent().confirmed() > 0
              ? FlowState.FLOWING
              : s.status().pending() == 0
                  ? FlowState.IDLE
                  : isSilent(s) ? FlowState.STALLED : FlowState.FLOWING;
    };
  }

  private static Optional<Finding> notConnected(PublisherSnapshot s) {
    if (s.status().connection().openFailure() == BrokerException.Kind.CLOSED) {
      return Optional.of(
          new Finding(
              "not-connected",
              s.status().connection().lastLoss(),
              List.of("this publisher sends nothing more"),
              "close it, and open a new one when this process may write again"));
    }
    return s.status().state() == State.RECOVERING
        ? Optional.of(
            CommonFindings.notConnected(
                s.status().connection().lastLoss(),
                s.status().connection().openFailure(),
                s.status().connection().reopened()))
        : Optional.empty();
  }

  private static Optional<Finding> connectionBlocked(PublisherSnapshot s) {
    if (s.status().state() != State.BLOCKED) {
      return Optional.empty();
    }
    PublisherStatus status = s.status();
    return Optional.of(
        new Finding(
            "connection-blocked",
            "the broker has blocked the connection for "
                + time(s.since().blocked())
                + ": "
                + status.blocking().reason(),
            List.of(
                "waiting to be sent: "
                    + status.queued().messages()
                    + ", unconfirmed: "
                    + status.inFlight().messages()),
            "free the memory or disk space that the broker lacks; publishing then continues by"
                + " itself"));
  }

  /** Returns whether the oldest message is unconfirmed, although many later ones are confirmed. */
  private static boolean isOneConfirmMissing(PublisherSnapshot s) {
    PublisherStatus status = s.status();
    return s.status().state() == State.OPEN
        && status.inFlight().messages() > 0
        && status.inFlight().confirmedAfterOldest() >= 3L * status.inFlight().messages()
        && isLate(s, status.inFlight().oldest());
  }

  private static Optional<Finding> oneConfirmMissing(PublisherSnapshot s) {
    if (!isOneConfirmMissing(s)) {
      return Optional.empty();
    }
    PublisherStatus status = s.status();
    return Optional.of(
        new Finding(
            "one-confirm-missing",
            "one message has been unconfirmed for "
                + time(status.inFlight().oldest())
                + ", while later ones are confirmed",
            List.of(
                status.inFlight().confirmedAfterOldest()
                    + " later messages are confirmed; at most "
                    + status.window().span()
                    + " may be sent after an unconfirmed message",
                status.inFlight().messages()
                    + " are unconfirmed and "
                    + status.queued().messages()
                    + " wait to be sent",
                "confirms usually take " + time(s.confirmSinceStart().p99()) + " (p99)"),
            "look at the queue or partition that this message went to"));
  }

  private static Optional<Finding> brokerSilent(PublisherSnapshot s) {
    PublisherStatus status = s.status();
    if (s.status().state() != State.OPEN
        || status.inFlight().messages() == 0
        || isOneConfirmMissing(s)
        || !isLate(s, status.inFlight().oldest())
        || !isSilent(s)) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "broker-silent",
            "the broker has confirmed no message for "
                + time(s.since().responded())
                + ", although the connection is open",
            List.of(
                "unconfirmed: "
                    + status.inFlight().messages()
                    + ", the oldest for "
                    + time(status.inFlight().oldest()),
                "confirms usually take " + timeOrUnknown(s.confirmSinceStart().p99()) + " (p99)",
                status.queued().messages() + " messages wait to be sent"),
            "look at the log and the load of the broker, and at the network"));
  }

  private static boolean isSilent(PublisherSnapshot s) {
    return !s.status().waitsOnlyForRateLimit()
        && isLate(s, s.since().responded())
        && !s.throttle().explainsPauses();
  }

  private static Optional<Finding> publishingThrottled(PublisherSnapshot s) {
    PublisherStatus status = s.status();
    long reported = s.view() == null ? 0 : s.view().publishThrottled().orElse(0);

    if (status.state() != State.OPEN
        || !((reported > 0 && status.pending() > 0) || s.throttle().isLikely())) {
      return Optional.empty();
    }
    BrokerLimitDetector.Rate limit = s.throttle().rate();
    String evidence =
        reported > 0
            ? "a rate limit of the broker has delayed publishing " + reported + " times"
            : s.throttle().evidence();
    return Optional.of(
        new Finding(
            "publishing-throttled",
            "the broker limits the rate of publishing: " + evidence,
            List.of(
                rate(limit == null ? perSecond(s) : limit.messagesPerSecond())
                    + " messages are confirmed per second",
                status.queued().messages()
                    + " wait to be sent, "
                    + status.inFlight().messages()
                    + " are unconfirmed"),
            limit == null
                ? "set a rateLimit below the limit of the broker, or ask for a higher limit"
                : RateAdvice.rateLimitToSet(limit)));
  }

  private static Optional<Finding> inFlightLimitLow(PublisherSnapshot s) {
    PublisherStatus status = s.status();
    Recent recent = s.recent();
    if (s.status().state() != State.OPEN
        || status.window().size() < s.maxWindow()
        || status.queued().messages() == 0
        || !s.hasLasted(s.since().windowNotFull(), MIN_WAIT)
        || recent.confirm().count() < MIN_CONFIRMS
        || recent.confirm().p50().compareTo(s.confirmSinceStart().min().multipliedBy(2)) > 0
        || s.throttle().isLikely()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "in-flight-limit-low",
            "maxInFlight of "
                + status.window().size()
                + " has limited publishing to "
                + rate(perSecond(s))
                + " messages per second for "
                + time(s.since().windowNotFull()),
            List.of(
                "confirms take "
                    + time(recent.confirm().p50())
                    + " (median) and at least "
                    + time(s.confirmSinceStart().min())
                    + ", so the broker is not the limit",
                status.queued().messages() + " messages wait to be sent"),
            "raise maxInFlight"));
  }

  private static Optional<Finding> messagesNotConfirmed(PublisherSnapshot s) {
    Recent recent = s.recent();
    long all = recent.rejected() + recent.unknown() + recent.notSent();
    if (all == 0) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "messages-not-confirmed",
            count(all, "message") + " not confirmed in the last minute",
            List.of(
                recent.rejected()
                    + " returned or nacked by the broker, "
                    + recent.unknown()
                    + " sent without a confirm, "
                    + recent.notSent()
                    + " never sent"),
            recent.rejected() > 0
                ? "check that the queue or topic exists and is not full, and that a queue is bound to the exchange."
                    + " If one call publishes more than a bounded queue holds, each repetition overfills it again:"
                    + " resendUnconfirmed(true) sends only the nacked messages again, as an outbox always does"
                : "look in the log for the reason"));
  }

  private static Optional<Finding> callbacksWaiting(PublisherSnapshot s) {
    if (!s.hasLasted(s.since().decided(), MIN_WAIT)) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "callbacks-waiting",
            "the callbacks of publish futures do not keep up, so later futures complete late and"
                + " stay in memory",
            List.of("the oldest outcome has waited for " + time(s.since().decided())),
            "make the callbacks quicker, or run them with thenAcceptAsync and an executor of your"
                + " own"));
  }

  /**
   * Returns whether a confirm takes unusually long: more than 1 s and five times the 99th
   * percentile, or more than 20 s. A large message may still be on its way, so it gets a further
   * second for each 100 kB.
   */
  private static boolean isLate(PublisherSnapshot s, Duration passed) {
    Duration waited =
        passed.minusMillis(s.status().inFlight().oldestBytes() / SLOW_LINK_BYTES_PER_MILLI);
    return s.hasLasted(passed, MAX_CONFIRM_TIME)
        || (s.hasLasted(waited, MIN_SILENCE)
            && waited.compareTo(s.confirmSinceStart().p99().multipliedBy(LATE_FACTOR)) >= 0);
  }

  public static double perSecond(PublisherSnapshot s) {
    return TextFormat.perSecond(s.recent().confirmed(), s.recent().length());
  }
}
