package io.floatvalve.internal.health.rules;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.LONG_SILENCE;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_MESSAGES;
import static io.floatvalve.internal.health.rules.ConsumerThresholds.MIN_SILENCE;

import io.floatvalve.internal.health.ConsumerSnapshot;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerStatus;
import io.floatvalve.internal.health.ConsumerStatus.State;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Ordering;
import java.util.List;
import java.util.Optional;

/**
 * The rules of {@link ConsumerRules} about messages that fail, are delivered repeatedly, wait for a
 * retry, or cannot be moved to the retry queue or the dead letters.
 */
final class FailureRules {
  private static final int MIN_FAILED_ATTEMPTS = 3;

  private FailureRules() {}

  static Optional<Finding> handlersFailing(ConsumerSnapshot s) {
    Failing failing = s.failing();
    // The calls that the start of an outage interrupts often have other errors than the later ones.
    boolean explainedByOutage =
        s.isBackingOff()
            && failing.source() == Failing.Source.HANDLER
            && !failing.outage().equals(Failing.PAST_MAX_OUTAGE);
    if (!isFailing(s) || explainedByOutage) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "handlers-failing",
            "no message was handled successfully for "
                + time(failing.since())
                + ": the last "
                + failing.attempts()
                + " attempts failed"
                + switch (failing.source()) {
                  case HANDLER -> "";
                  case KEY_FUNCTION -> " in the function passed to orderedBy";
                  case CODEC -> " in the codec";
                },
            List.of(
                failing.error().isEmpty()
                    ? "the handler requests a retry"
                    : "the last error: " + failing.error()),
            "look in the log for the stack trace. "
                + switch (failing.source()) {
                  case HANDLER ->
                      (onlyGivesUp(s)
                              ? "The messages are dead-lettered or discarded. "
                              : "Messages are retried until the cause is removed. ")
                          + backOffAdvice(failing);
                  case KEY_FUNCTION -> "No handler is called until that function returns a key";
                  case CODEC -> "Correct the codec, or remove the messages that it cannot decode";
                }));
  }

  private static boolean onlyGivesUp(ConsumerSnapshot s) {
    return s.status().rejected() >= s.failing().attempts() && s.status().allRetries() == 0;
  }

  private static String backOffAdvice(Failing failing) {
    if (failing.outage().equals(Failing.PAST_MAX_OUTAGE)) {
      return "The error matches backOffOn, but the maxOutage of these messages has ended";
    }
    return failing.outage().isEmpty()
        ? "If it is an outage, backOffOn(...) waits for its end without using up maxAttempts"
        : "backOffOn(Outages."
            + failing.outage()
            + "()) would wait for the end of this outage without using up maxAttempts";
  }

  static Optional<Finding> manyRedeliveries(ConsumerSnapshot s) {
    long retried = s.recently(ConsumerStatus::allRetries);
    long redelivered = s.recently(each -> each.totals().repeated());
    long all = s.recently(ConsumerStatus::polled) + Math.max(0, retried - redelivered);
    long repeated = Math.max(redelivered, Math.min(all, retried));
    // After a reconnection, the broker redelivers all unacknowledged messages. These redeliveries
    // are ignored.
    boolean openLongEnough = s.hasLasted(s.since().opened(), LONG_SILENCE);
    if (repeated < MIN_MESSAGES || 2 * repeated < all || !openLongEnough) {
      return Optional.empty();
    }
    boolean byHandlers = 4 * (retried + s.recently(ConsumerStatus::rejected)) >= repeated;
    if (byHandlers && isFailing(s)) {
      // The rule `handlersFailing` reports this problem.
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "many-redeliveries",
            repeated
                + " of the last "
                + all
                + " deliveries were repeated"
                + (byHandlers
                    ? " because handlers fail or request a retry"
                    : ", for an unknown reason"),
            List.of(retried + " retries"),
            byHandlers
                ? "look in the log for the exception that the handler throws"
                : "look for another consumer of the same queue or subscription that reconnects"
                    + " often or requeues its messages"));
  }

  static Optional<Finding> failedMessagesStuck(ConsumerSnapshot s) {
    // Attempts to move a message can be rare. So a long time without a settled message also counts.
    long failures = s.recently(each -> each.failures().notRepublished());
    boolean failing =
        failures > 0
            || (s.earlier().republishing() > 0
                && s.hasStoodStill(LONG_SILENCE)
                && !s.waitsForPublishes());
    if (!failing || s.status().republishing() == 0 || s.isReported("failed-messages-stuck")) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "failed-messages-stuck",
            count(s.status().republishing(), "failed message")
                + " cannot be moved to the retry queue or the dead letters",
            List.of(failures + " attempts to move them failed within " + time(s.recent().length())),
            "look in the log for the broker's reason: the queue or topic may be missing, full, or"
                + " not permitted. On RabbitMQ, a memory or disk alarm blocks them too"));
  }

  static Optional<Finding> waitingForRetry(ConsumerSnapshot s) {
    ConsumerStatus status = s.status();
    if (s.status().state() != State.RUNNING
        || status.failures().delayed() == 0
        || s.isReported("replies-waiting")
        || s.isReported("waiting-for-retry")
        || status.handlers().calls() + status.republishing() > 0
        || !s.hasStoodStill(MIN_SILENCE)) {
      return Optional.empty();
    }
    boolean fillPrefetch =
        status.buffer().unusedPrefetch() == 0 && s.limits().ordering() != Ordering.TOTAL;
    return Optional.of(
        new Finding(
            "waiting-for-retry",
            count(status.allWaitingInEngine(), "message")
                + " waiting for a retry, or behind a message that waits for one",
            List.of("no message was processed for " + time(s.since().settled())),
            "look in the log for the exception of the handler or the codec. If the messages"
                + " behind it must not wait, use deadLetter with short retryDelays, and with a short"
                + " maxOutage if the exception matches backOffOn"
                + (fillPrefetch ? "; a higher prefetch lets other messages pass" : "")));
  }

  /** Returns whether the recent attempts have all failed, even if it is too early for a finding. */
  static boolean isNothingSucceeding(ConsumerSnapshot s) {
    return isFailing(s)
        || (s.failing().attempts() > 0 && s.recently(each -> each.outcomes().acknowledged()) == 0);
  }

  private static boolean isFailing(ConsumerSnapshot s) {
    return s.failing().attempts() >= MIN_FAILED_ATTEMPTS
        && s.hasLasted(s.failing().since(), MIN_SILENCE);
  }
}
