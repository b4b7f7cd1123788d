package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_SILENCE;

import io.floatvalve.internal.health.BrokerStatistics.Member;
import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Limits;
import io.floatvalve.internal.health.ConsumerSnapshot.Overdue;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.Finding;
import java.util.List;
import java.util.Optional;

/**
 * The rules of {@link ConsumerRules} about messages that the application leaves unacknowledged, and
 * about the limits that then stop further deliveries.
 */
final class AcknowledgementRules {
  private static final int MIN_BATCHES = 3;

  private AcknowledgementRules() {}

  static Optional<Finding> unacknowledgedLimit(ConsumerSnapshot s) {
    Member own = s.own();
    if (own != null && own.blockedOnUnacked()) {
      long unacked = own.unacked().orElse(s.unsettled());
      long limit = s.view() == null ? 0 : s.view().unackedLimit().orElse(0);
      // The broker resumes delivery when the number of unacknowledged messages has fallen to half
      // of the limit.
      long more = limit == 0 ? 0 : Math.max(1, unacked - limit / 2);
      return Optional.of(limitReached(s, unacked, limit, more, "the limit is set at the broker"));
    }
    Limits limits = s.limits();
    if (limits.pulls()
        && s.status().handlers().pollLimited()
        && s.status().inHandlers() >= limits.maxHandlers()
        && s.hasStoodStill(MIN_SILENCE)) {
      return Optional.of(
          limitReached(
              s,
              s.status().inHandlers(),
              limits.maxHandlers(),
              s.status().inHandlers() - limits.maxHandlers() + 1L,
              "the limit is the prefetch of this consumer"));
    }
    return Optional.empty();
  }

  /** {@code limit} and {@code more}, the missing acknowledgements, are 0 if they are unknown. */
  private static Finding limitReached(
      ConsumerSnapshot s, long unacked, long limit, long more, String origin) {
    return new Finding(
        "unacknowledged-limit",
        "no message is delivered because "
            + unacked
            + " are unacknowledged"
            + (limit > 0 ? ", of at most " + limit : ""),
        List.of("none was acknowledged for " + time(s.since().settled()), origin),
        (more > 0 ? "acknowledge at least " + more + " messages" : "acknowledge the messages")
            + "; look for code that receives messages and neither acknowledges nor retries them");
  }

  static Optional<Finding> batchesPartlyAcknowledged(ConsumerSnapshot s) {
    Overdue overdue = s.overdue();
    if (s.status().buffer().partlyAcked() < MIN_BATCHES || overdue.count() < MIN_BATCHES) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "batches-partly-acknowledged",
            "the broker keeps "
                + s.status().buffer().partlyAcked()
                + " whole batches because of "
                + overdue.count()
                + " unacknowledged messages",
            List.of(
                "the oldest is "
                    + overdue.message()
                    + ", unacknowledged for "
                    + time(overdue.age())),
            "acknowledge every message; move those that cannot be handled to the dead letters"));
  }

  static Optional<Finding> notAcknowledged(ConsumerSnapshot s) {
    Overdue overdue = s.overdue();
    if (overdue.count() == 0 || !overdue.thread().isEmpty()) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "not-acknowledged",
            overdue.message()
                + " has been unacknowledged for "
                + time(overdue.age())
                + (overdue.key().isEmpty() ? "" : ", and messages with its key wait behind it"),
            List.of(
                overdue.count()
                    + " messages have been unacknowledged for more than "
                    + time(overdue.limit())
                    + ", which is far longer than usual",
                s.recently(ConsumerStatus::settled)
                    + " others were acknowledged in the last seconds"),
            "look for a CompletionStage that never completes, or for code that receives a message"
                + " and does nothing with it",
            overdue.key()));
  }
}
