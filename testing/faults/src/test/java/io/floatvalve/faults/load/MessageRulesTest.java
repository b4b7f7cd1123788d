package io.floatvalve.faults.load;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Violation;
import io.floatvalve.faults.load.Timeline.End;
import io.floatvalve.faults.load.Timeline.Mark;
import io.floatvalve.faults.load.Timeline.Place;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

final class MessageRulesTest {
  private static final int LONG_MILLIS = 30_000;
  private static final int KEY = 7;

  private long nanos;
  private EpisodeSettings settings = EpisodeSettings.DEFAULTS;
  private final Timeline timeline = new Timeline(3, settings, new Ledger(), () -> nanos);

  @Test
  void handledMessage_isNoViolation() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.HANDLED);

    expectViolations();
  }

  @Test
  void confirmedMessageThatIsInNoQueue_isReportedAsLost() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.FAILED);

    expectViolations(Violation.LOST);
  }

  @Test
  void messageWhoseLastAttemptFailed_mustBeInTheDeadLetters() {
    addMessage(0, Kind.CONFIRMED);
    for (int i = 0; i < settings.maxAttempts(); i++) {
      addAttempt(0, End.FAILED);
    }

    expectViolations(Violation.LOST);

    timeline.recordFound(0, Place.DEAD_LETTERS);

    expectViolations();
  }

  @Test
  void messageRejectedByItsHandler_mustBeInTheDeadLetters() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.DEAD_LETTERED);

    expectViolations(Violation.LOST);

    timeline.recordFound(0, Place.DEAD_LETTERS);

    expectViolations();
  }

  @Test
  void messageDiscardedByItsHandler_isNotReportedAsLost() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.DISCARDED);

    expectViolations();
  }

  @Test
  void messageLeftInAQueue_isReported_ifNoHandlerHasReceivedIt() {
    addMessage(0, Kind.CONFIRMED);
    timeline.recordFound(0, Place.QUEUE);
    addMessage(1, Kind.CONFIRMED);
    addAttempt(1, End.FORGOTTEN);
    timeline.recordFound(1, Place.QUEUE);

    expectViolations(Violation.STUCK);
    assertThat(check()).containsEntry(Violation.STUCK, List.of(0));
  }

  @Test
  void attemptInterruptedByALostConnection_mayBeRepeated() {
    addMessage(0, Kind.CONFIRMED);
    for (int i = 1; i < settings.maxAttempts(); i++) {
      addAttempt(0, End.FAILED);
    }
    timeline.recordFound(0, Place.QUEUE);
    expectViolations(Violation.STUCK);

    loseConnections();
    addAttempt(0, End.FAILED);

    expectViolations();
  }

  @Test
  void messageDeletedWithItsQueue_isNotReportedAsLost() {
    addMessage(0, Kind.CONFIRMED);
    timeline.recordFound(0, Place.DELETED);
    addMessage(1, Kind.CONFIRMED);
    addAttempt(1, End.FAILED);
    timeline.faults().recordQueueDeletion(false, timeline.now(), timeline.now());

    expectViolations();
  }

  @Test
  void unconfirmedMessage_mayBeMissing_butMustHaveAnOutcome() {
    addMessage(0, Kind.UNKNOWN);
    timeline.recordPublished(1);

    expectViolations(Violation.NO_OUTCOME);
  }

  @Test
  void messageReportedAsNotSent_mustNotArrive() {
    addMessage(0, Kind.NOT_SENT);
    addAttempt(0, End.HANDLED);

    expectViolations(Violation.STORED);
  }

  @Test
  void deadLetterBeforeTheLastAttempt_isReported() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.FAILED);
    timeline.recordFound(0, Place.DEAD_LETTERS);

    expectViolations(Violation.EARLY_DEAD_LETTER);
  }

  @Test
  void messageHandledTwice_isReported_unlessAFaultExplainsIt() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.HANDLED);
    addAttempt(0, End.HANDLED);

    expectViolations(Violation.HANDLED_TWICE);

    loseConnections();

    expectViolations();
  }

  @Test
  void messageThatWasSentTwice_mayBeHandledTwice() {
    timeline.recordPublished(0);
    loseConnections();
    timeline.recordOutcome(0, Kind.CONFIRMED);
    advanceTime(LONG_MILLIS);
    addAttempt(0, End.HANDLED);
    addAttempt(0, End.HANDLED);

    expectViolations();
  }

  @Test
  void messageInTwoHandlers_isReported() {
    addMessage(0, Kind.CONFIRMED);
    timeline.recordAttemptStart(0, 1, -1);
    addAttempt(0, End.FAILED);
    timeline.recordAttemptEnd(0, End.HANDLED, -1);

    expectViolations(Violation.CONCURRENT);
  }

  @Test
  void attemptAfterAFailure_mustHaveTheNextNumber() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.FAILED);
    timeline.recordAttemptStart(0, 1, -1);
    timeline.recordAttemptEnd(0, End.HANDLED, -1);

    expectViolations(Violation.MISCOUNTED);
  }

  @Test
  void attemptNumber_mustNotExceedTheNumberOfAttempts() {
    addMessage(0, Kind.CONFIRMED);
    loseConnections();
    timeline.recordAttemptStart(0, 2, -1);
    timeline.recordAttemptEnd(0, End.HANDLED, -1);

    expectViolations(Violation.MISCOUNTED);
  }

  @Test
  void messagesOfOneKey_mustBeHandledOneByOne() {
    addMessage(0, Kind.CONFIRMED);
    addMessage(1, Kind.CONFIRMED);
    timeline.recordAttemptStart(0, 1, KEY);
    timeline.recordAttemptStart(1, 1, KEY);
    timeline.recordAttemptEnd(0, End.HANDLED, KEY);
    timeline.recordAttemptEnd(1, End.HANDLED, KEY);

    expectViolations(Violation.SHARED_KEY);
  }

  @Test
  void messagesOfOneKey_mustBeHandledInOrder() {
    for (int message : new int[] {1, 0}) {
      addMessage(message, Kind.CONFIRMED);
      for (End end : new End[] {End.FAILED, End.HANDLED}) {
        timeline.recordAttemptStart(message, end == End.FAILED ? 1 : 2, KEY);
        timeline.recordAttemptEnd(message, end, KEY);
      }
    }

    expectViolations(Violation.OVERTAKEN);
    assertThat(check()).containsEntry(Violation.OVERTAKEN, List.of(0));
  }

  @Test
  void resending_excusesOnlyAMessageThatWasUnconfirmedInAFault() {
    Random random = new Random(1);
    while (!settings.resend()) {
      settings = EpisodeSettings.random(random);
    }
    timeline.recordPublished(0);
    loseConnections();
    timeline.recordOutcome(0, Kind.CONFIRMED);
    advanceTime(LONG_MILLIS);
    addMessage(1, Kind.CONFIRMED);
    timeline.setMark(0, Mark.OVERTAKEN);
    timeline.setMark(1, Mark.OVERTAKEN);

    assertThat(check()).containsEntry(Violation.OVERTAKEN, List.of(1));
  }

  @Test
  void interruptedThreadAndSecondSettlement_areReported() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.HANDLED);
    timeline.setMark(0, Mark.INTERRUPTED);
    timeline.setMark(0, Mark.SETTLED_TWICE);

    expectViolations(Violation.INTERRUPTED, Violation.SETTLED_TWICE);
  }

  @Test
  void delayOfOneMessage_isReported() {
    addMessage(0, Kind.CONFIRMED);
    advanceTime(1_000);
    addMessage(1, Kind.CONFIRMED);
    addAttempt(1, End.HANDLED);
    advanceTime(6_000);
    addAttempt(0, End.HANDLED);

    expectViolations(Violation.WAITED);
  }

  /** A slow machine can cause this. */
  @Test
  void delayOfAllMessages_isNotReported() {
    addMessage(0, Kind.CONFIRMED);
    addMessage(1, Kind.CONFIRMED);
    advanceTime(LONG_MILLIS);
    addAttempt(0, End.HANDLED);
    addAttempt(1, End.HANDLED);

    expectViolations();
  }

  @Test
  void messageNotRedeliveredAfterACursorReset_isReported() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.HANDLED);
    timeline.faults().recordCursorReset(0, timeline.now() + 2_000);

    expectViolations(Violation.SKIPPED);
  }

  /** The lost connection delays the acknowledgement until after the reset. */
  @Test
  void messageAcknowledgedAfterACursorReset_needNotBeRedelivered() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.HANDLED);
    loseConnections();
    timeline.faults().recordCursorReset(0, timeline.now() + 1);

    expectViolations();
  }

  /**
   * The consumer acknowledges the message after the dead letter is stored, which can be after the
   * reset.
   */
  @Test
  void rejectedMessage_needNotBeRedeliveredAfterACursorReset() {
    addMessage(0, Kind.CONFIRMED);
    addAttempt(0, End.DEAD_LETTERED);
    timeline.recordFound(0, Place.DEAD_LETTERS);
    timeline.faults().recordCursorReset(0, timeline.now() + 1_000);

    expectViolations();
  }

  @Test
  void stoppedConsumer_isDetectedDespiteFaults() {
    for (int i = 0; i < 100; i++) {
      loseConnections();
    }

    assertThat(timeline.quietMillis()).isGreaterThan(10 * LONG_MILLIS);
  }

  @Test
  void messageWithUnknownOutcome_doesNotCountAsUnfinished() {
    addMessage(0, Kind.UNKNOWN);

    assertThat(timeline.oldestUnfinished()).isEqualTo(Integer.MAX_VALUE);

    addMessage(1, Kind.CONFIRMED);

    assertThat(timeline.oldestUnfinished()).isLessThanOrEqualTo(timeline.now());
  }

  private void advanceTime(int millis) {
    nanos += TimeUnit.MILLISECONDS.toNanos(millis);
  }

  private void loseConnections() {
    int from = timeline.now();
    advanceTime(LONG_MILLIS);
    Fault killed = new Fault("broker killed", true, () -> {});
    timeline.recordFault(new FaultHistory.Occurrence(killed, from, timeline.now()));
  }

  private void addMessage(int message, Kind outcome) {
    timeline.recordPublished(message);
    timeline.recordOutcome(message, outcome);
  }

  private void addAttempt(int message, End end) {
    timeline.recordAttemptStart(message, timeline.failures(message) + 1, -1);
    timeline.recordAttemptEnd(message, end, -1);
  }

  private Map<Violation, List<Integer>> check() {
    new MessageRules(timeline, settings, new MessagePlan(1, 3, settings)).check();
    return timeline.ledger.violated();
  }

  private void expectViolations(Violation... expected) {
    assertThat(check().keySet()).containsExactlyInAnyOrder(expected);
  }
}
