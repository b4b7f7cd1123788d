package io.floatvalve.faults.load;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Violation;
import io.floatvalve.faults.load.EpisodeSettings.LastFailure;
import io.floatvalve.faults.load.Timeline.Mark;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;

/**
 * Tells the {@link Ledger} what only the {@link Timeline} shows: which messages were deleted on
 * purpose, and which were repeated, delayed or reordered without a fault that explains it.
 */
final class MessageRules {

  private static final int LONG_WAIT_MILLIS = 5_000;

  private final Timeline timeline;
  private final EpisodeSettings settings;
  private final MessagePlan plan;
  private final FaultHistory faults;

  /** For each time, the publish time of the newest message that a handler had received. */
  private final TreeMap<Integer, Integer> latestPublishTimes = new TreeMap<>();

  MessageRules(Timeline timeline, EpisodeSettings settings, MessagePlan plan) {
    this.timeline = timeline;
    this.settings = settings;
    this.plan = plan;
    this.faults = timeline.faults();
  }

  void check() {
    Ledger ledger = timeline.ledger;
    ledger.allowEmpty(); // A fault can last for the whole time of publishing.
    ledger.describeWith(this::describe);
    List<MessageHistory> histories =
        IntStream.range(0, timeline.capacity())
            .mapToObj(timeline::history)
            .filter(Objects::nonNull)
            .toList();
    collectPublishTimes(histories);
    for (MessageHistory history : histories) {
      if (wasDiscarded(history)) {
        ledger.excuse(history.message(), "discarded");
      } else if (wasDeleted(history)) {
        ledger.excuse(history.message(), "deleted with its queue");
      }
      judge(history, ledger);
    }
  }

  private String describe(int message) {
    MessageHistory history = Objects.requireNonNull(timeline.history(message));
    return "%n    %s; possible causes: %s".formatted(history, faults.affecting(history));
  }

  private void judge(MessageHistory history, Ledger ledger) {
    int m = history.message();
    ledger.judge(m, Violation.STUCK, isStuck(history));
    ledger.judge(m, Violation.EARLY_DEAD_LETTER, isEarlyDeadLetter(history));
    ledger.judge(m, Violation.HANDLED_TWICE, isHandledTwice(history));
    ledger.judge(
        m,
        Violation.SKIPPED,
        history.isConfirmed() && !history.isQueued() && faults.wasSkipped(history));
    ledger.judge(
        m, Violation.CONCURRENT, history.has(Mark.CONCURRENT) && !mayBeConcurrent(history));
    ledger.judge(m, Violation.SHARED_KEY, history.has(Mark.SHARED_KEY) && !mayShareKey(history));
    ledger.judge(m, Violation.OVERTAKEN, history.has(Mark.OVERTAKEN) && !mayBeOvertaken(history));
    ledger.judge(
        m,
        Violation.MISCOUNTED,
        history.has(Mark.OVERCOUNTED)
            || (history.has(Mark.MISCOUNTED) && !faults.mayHaveRepeated(history)));
    ledger.judge(m, Violation.SETTLED_TWICE, history.has(Mark.SETTLED_TWICE));
    ledger.judge(m, Violation.INTERRUPTED, history.has(Mark.INTERRUPTED));
    ledger.judge(m, Violation.WAITED, hasWaited(history));
  }

  private boolean wasDiscarded(MessageHistory history) {
    return history.has(Mark.DISCARDED)
        || (settings.lastFailure() == LastFailure.DISCARD && hasFailedLastAttempt(history));
  }

  private boolean hasFailedLastAttempt(MessageHistory history) {
    return history.failures() >= settings.maxAttempts()
        && settings.lastFailure() != LastFailure.RETRY;
  }

  private boolean wasDeleted(MessageHistory history) {
    boolean deadLetter = hasFailedLastAttempt(history) || history.has(Mark.DEAD_LETTERED);
    return (deadLetter || history.failures() > 0)
        && faults.mayHaveDeleted(history.lastAttemptAt(), deadLetter);
  }

  private boolean isStuck(MessageHistory history) {
    return history.isQueued()
        && history.successes() == 0
        && !history.isDeadLetter()
        && !history.has(Mark.FORGOTTEN)
        && !mayWaitForAnotherAttempt(history);
  }

  /**
   * Returns whether a message may be in the queue although its last attempt has failed. The SDK
   * does not always count an attempt during which the connection was lost.
   */
  private boolean mayWaitForAnotherAttempt(MessageHistory history) {
    return hasFailedLastAttempt(history) && faults.mayHaveRepeated(history);
  }

  private boolean isEarlyDeadLetter(MessageHistory history) {
    return history.isDeadLetter()
        && !hasFailedLastAttempt(history)
        && !history.has(Mark.DEAD_LETTERED);
  }

  private boolean isHandledTwice(MessageHistory history) {
    int copies =
        history.successes() + (history.isDeadLetter() ? 1 : 0) + (history.isQueued() ? 1 : 0);
    return copies > 1 && !faults.mayHaveRepeated(history);
  }

  /**
   * Returns whether two handlers may have received the message at the same time. The SDK prevents
   * this only for messages with an id, and not if there are several consumers or a pull consumer.
   */
  private boolean mayBeConcurrent(MessageHistory history) {
    boolean recognised =
        plan.hasId(history.message())
            && settings.consumers() == 1
            && settings.api() != EpisodeSettings.Api.PULL;
    return faults.mayHaveBeenSentTwice(history) || (!recognised && faults.mayHaveRepeated(history));
  }

  /**
   * Returns whether two messages with the same key may have been in handlers at the same time.
   * After a lost connection, the broker may deliver messages to another consumer while the handlers
   * of the first consumer still run.
   */
  private boolean mayShareKey(MessageHistory history) {
    return (settings.consumers() > 1 || settings.api() == EpisodeSettings.Api.PULL)
        && faults.mayHaveRepeated(history);
  }

  /** Returns whether a later message may have been handled before this message. */
  private boolean mayBeOvertaken(MessageHistory history) {
    return !history.isConfirmed() || (settings.resend() && faults.wasUnconfirmedInAFault(history));
  }

  private void collectPublishTimes(List<MessageHistory> histories) {
    for (MessageHistory history : histories) {
      // Some hostile messages have a high priority, so that RabbitMQ 4 delivers them earlier.
      if (history.firstAttemptAt() > 0 && !plan.isHostile(history.message())) {
        latestPublishTimes.merge(history.firstAttemptAt(), history.publishedAt(), Math::max);
      }
    }
    int latest = 0;
    for (Map.Entry<Integer, Integer> each : latestPublishTimes.entrySet()) {
      latest = Math.max(latest, each.getValue());
      each.setValue(latest);
    }
  }

  /**
   * Returns whether handlers received this message more than 5 seconds after a message that was
   * published later. Ignores messages that a fault may have delayed.
   */
  private boolean hasWaited(MessageHistory history) {
    var before = latestPublishTimes.floorEntry(history.firstAttemptAt() - LONG_WAIT_MILLIS);
    return settings.order() == EpisodeSettings.Order.NONE
        && history.isConfirmed()
        && history.firstAttemptAt() > 0
        && before != null
        && before.getValue() > history.outcomeAt()
        && faults.affecting(history).isEmpty();
  }
}
