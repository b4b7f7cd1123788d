package io.floatvalve.internal.health;

import static io.floatvalve.internal.health.ConsumerRules.LONG_SILENCE;
import static io.floatvalve.internal.health.ConsumerRules.MIN_MESSAGES;
import static io.floatvalve.internal.health.ConsumerRules.MIN_SILENCE;
import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.health.ConsumerSnapshot.Current;
import io.floatvalve.internal.health.ConsumerSnapshot.Failing;
import io.floatvalve.internal.health.ConsumerSnapshot.Recent;
import io.floatvalve.internal.health.ConsumerSnapshot.State;
import java.util.List;
import java.util.Optional;

/** Finds problems with messages that fail or are delivered repeatedly. */
final class FailureRules {
  private static final int MIN_FAILED_ATTEMPTS = 3;

  private FailureRules() {}

  static Optional<Finding> handlersFailing(ConsumerSnapshot s) {
    if (!isFailing(s)) {
      return Optional.empty();
    }
    Failing failing = s.failing();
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
                      "Messages are retried until the cause is removed. If it is an outage,"
                          + " backOffOn(...) waits it out without using attempts";
                  case KEY_FUNCTION -> "No handler is called until that function returns a key";
                  case CODEC -> "Correct the codec, or remove the messages that it cannot decode";
                }));
  }

  static Optional<Finding> manyRedeliveries(ConsumerSnapshot s) {
    Recent recent = s.recent();
    long all = recent.polled() + Math.max(0, recent.retried() - recent.redelivered());
    long repeated = Math.max(recent.redelivered(), Math.min(all, recent.retried()));
    // After a reconnection, the broker redelivers all unacknowledged messages. These redeliveries
    // are ignored.
    boolean openLongEnough = s.hasLasted(s.since().opened(), LONG_SILENCE);
    if (repeated < MIN_MESSAGES || 2 * repeated < all || !openLongEnough) {
      return Optional.empty();
    }
    boolean byHandlers = 4 * (recent.retried() + recent.rejected()) >= repeated;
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
            List.of(recent.retried() + " retries"),
            byHandlers
                ? "look in the log for the exception that the handler throws"
                : "look for another consumer of the same queue or subscription that reconnects"
                    + " often or requeues its messages"));
  }

  static Optional<Finding> failedMessagesStuck(ConsumerSnapshot s) {
    // Attempts to move a message can be rare. So a long time without a settled message also counts.
    boolean failing =
        s.recent().copiesFailed() > 0 || s.hasLasted(s.since().settled(), LONG_SILENCE);
    if (!failing || s.current().copying() == 0) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "failed-messages-stuck",
            count(s.current().copying(), "failed message")
                + " cannot be moved to the retry queue or the dead letters",
            List.of(
                s.recent().copiesFailed()
                    + " attempts to move them failed within "
                    + time(s.recent().length())),
            "look in the log for the broker's reason: the queue or topic may be missing, full, or"
                + " not permitted"));
  }

  static Optional<Finding> waitingForRetry(ConsumerSnapshot s) {
    Current current = s.current();
    if (s.state() != State.RUNNING
        || current.waitingInEngine() == 0
        || current.inHandlers() + current.copying() > 0
        || !s.hasLasted(s.since().settled(), MIN_SILENCE)) {
      return Optional.empty();
    }
    return Optional.of(
        new Finding(
            "waiting-for-retry",
            count(current.waitingInEngine(), "message")
                + " waiting for a retry, or behind a message that waits for one",
            List.of("no message was processed for " + time(s.since().settled())),
            "look in the log for the exception that the handler throws; shorten retryDelays or set"
                + " deadLetter if the messages behind it must not wait"));
  }

  private static boolean isFailing(ConsumerSnapshot s) {
    return s.failing().attempts() >= MIN_FAILED_ATTEMPTS
        && s.hasLasted(s.failing().since(), MIN_SILENCE);
  }
}
