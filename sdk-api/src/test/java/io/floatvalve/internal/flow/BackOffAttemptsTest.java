package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.BackOffRule.Result.BATCH_OUTAGE_FAILURE;
import static io.floatvalve.internal.flow.BackOffRule.Result.OUTAGE_FAILURE;
import static io.floatvalve.internal.flow.BackOffRule.Result.SUCCEEDED;
import static io.floatvalve.internal.flow.SimulatedCalls.messages;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.SimulatedCalls.Message;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which outage failures {@link BackOffRule} counts towards {@code maxAttempts}. */
final class BackOffAttemptsTest {
  private final SimulatedCalls calls = new SimulatedCalls();
  private final Message message = new Message();

  @Test
  void firstFailure_neverCounts() {
    calls.othersSucceed(100);
    calls.fail(message);

    assertThat(message.usedAttempts).isZero();
  }

  @ParameterizedTest(name = "{0} of 40 others fail")
  @CsvSource({"0, 1", "4, 1", "5, 0", "10, 0"})
  void secondFailure_counts_ifAtMostATenthOfTheOthersFail(int failing, int attempts) {
    calls.fail(message);
    calls.othersFail(failing);
    calls.othersSucceed(40 - failing);
    calls.fail(message);

    assertThat(message.usedAttempts).isEqualTo(attempts);
  }

  @Test
  void eachAttempt_needsAnotherSuccess() {
    calls.fail(message);
    for (int successes = 1; successes <= 5; successes++) {
      calls.othersSucceed(1);
      calls.fail(message);
      calls.fail(message);

      assertThat(message.usedAttempts).isEqualTo(successes);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void successOfACallThatBeganBeforeTheFailure_changesNothing(int laterSuccesses) {
    long slowCall = calls.start();
    calls.fail(message);
    calls.othersSucceed(laterSuccesses);
    calls.end(slowCall, new Message().with(SUCCEEDED));
    calls.fail(message);

    assertThat(message.usedAttempts).isEqualTo(laterSuccesses);
  }

  @Test
  void failureDuringAPause_doesNotCount() {
    calls.fail(message);
    calls.othersSucceed(40);
    long started = calls.start();
    calls.rule.pause(SECOND, calls.now);
    calls.end(started, message.with(OUTAGE_FAILURE));

    assertThat(message.usedAttempts).isZero();
  }

  @Test
  void restartInAnOutage_countsNoAttemptAfterOneSuccess() {
    calls.fail(message);
    calls.restart();
    calls.othersSucceed(1);
    calls.fail(message);

    assertThat(message.usedAttempts).isZero();
  }

  @Test
  void failureOfAWholeBatch_neverCounts() {
    calls.fail(message);
    calls.othersSucceed(40);
    calls.call(message.with(BATCH_OUTAGE_FAILURE));

    assertThat(message.usedAttempts).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1, 0", "50, 1"})
  void failedBatch_excusesAFailingMessage_untilManyOthersHaveSucceeded(
      int successes, int attempts) {
    calls.call(message.with(BATCH_OUTAGE_FAILURE));
    calls.othersSucceed(successes);
    calls.fail(message);

    assertThat(message.usedAttempts).isEqualTo(attempts);
  }

  @Test
  void oldFailures_areForgotten() {
    calls.fail(message);
    calls.othersFail(30);
    calls.othersSucceed(40);
    calls.fail(message);

    assertThat(message.usedAttempts).isEqualTo(1);
  }

  @Test
  void anotherMessageThatKeepsFailing_isOnlyOneFailure() {
    Message other = new Message();
    calls.fail(message);
    IntStream.range(0, 10).forEach(i -> calls.fail(other));
    calls.othersSucceed(20);
    calls.fail(message);

    assertThat(message.usedAttempts).isEqualTo(1);
  }

  @Test
  void othersThatSucceedOnlyInTheirRetry_showThatGoodMessagesFailToo() {
    calls.fail(message);
    for (Message other : messages(10)) {
      calls.fail(other);
      calls.call(other.with(SUCCEEDED));
    }
    calls.othersSucceed(25);
    calls.fail(message);

    assertThat(message.usedAttempts).isZero();
  }

  @ParameterizedTest(name = "after {0} new messages")
  @CsvSource({"800, false", "1200, true"})
  void sixBadMessages_excuseEachOther_onlyForAboutAThousandNewOnes(int good, boolean counted) {
    List<Message> bad = messages(6);
    for (int handled = 0; handled < good; handled += 20) {
      bad.forEach(calls::fail);
      calls.othersSucceed(20);
    }

    assertThat(bad).extracting(each -> each.usedAttempts > 0).containsOnly(counted);
  }

  @Test
  void fifthOfAllCallsFailing_neverCounts() {
    calls.othersSucceed(2_000);
    calls.othersFail(5);
    for (int i = 0; i < 500; i++) {
      calls.fail(message);
      calls.othersFail(1);
      calls.othersSucceed(4);
    }

    assertThat(message.usedAttempts).isZero();
  }
}
