package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.BackOffRule.Result.OUTAGE_FAILURE;
import static io.floatvalve.internal.flow.BackOffRule.Result.SUCCEEDED;
import static io.floatvalve.internal.flow.SimulatedCalls.HANDLERS;
import static io.floatvalve.internal.flow.SimulatedCalls.messages;
import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.BackOffRule.Result;
import io.floatvalve.internal.flow.SimulatedCalls.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which calls may start. Whole outages are in {@code OutageTest}, in simulated time. */
final class BackOffRuleTest {
  private final SimulatedCalls calls = new SimulatedCalls();
  private final BackOffRule rule = calls.rule;

  @ParameterizedTest
  @CsvSource({
    "SUCCEEDED, false",
    "OTHER, false",
    "OUTAGE_FAILURE, true",
    "BATCH_OUTAGE_FAILURE, true"
  })
  void onlyOutageFailures_backOff(Result result, boolean backsOff) {
    messages(20).forEach(each -> calls.call(each.with(result)));

    assertThat(rule.limit()).isEqualTo(backsOff ? 1 : HANDLERS);
    assertThat(rule.isOutage()).isEqualTo(backsOff);
    assertThat(rule.isReduced(calls.now)).isEqualTo(backsOff);
    assertThat(rule.wantsNothing(calls.now)).isEqualTo(backsOff);
  }

  @Test
  void consumer_backsOff_untilAllHandlersRunAgain() {
    calls.othersFail(20);

    calls.othersSucceed(1);
    assertThat(rule.isOutage()).isFalse();
    assertThat(rule.isReduced(calls.now)).isTrue();

    calls.othersSucceed(20);
    assertThat(rule.isReduced(calls.now)).isFalse();
  }

  @Test
  void batchesThatPartlySucceed_doNotLowerTheLimit() {
    for (Message each : messages(50)) {
      calls.call(new Message().with(SUCCEEDED), each.with(OUTAGE_FAILURE));
    }

    assertThat(rule.limit()).isEqualTo(HANDLERS);
  }

  @Test
  void messagesThatKeepFailing_doNotSlowDownNewOnes() {
    List<Message> bad = messages(5);
    for (int i = 0; i < 20; i++) {
      bad.forEach(calls::fail);
      assertThat(rule.limit()).isEqualTo(HANDLERS);
      calls.othersSucceed(15);
    }
  }

  @Test
  void outageThatHitsOnlyRetries_isStillNoticed() {
    List<Message> retries = messages(50);
    retries.forEach(calls::fail);
    calls.othersSucceed(100);

    retries.forEach(calls::fail);

    assertThat(rule.isOutage()).isTrue();
  }

  @Test
  void pauses_areUpTo30PercentShorterAtRandom() {
    calls.othersFail(20);

    List<Long> pauses = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      calls.othersFail(1);
      pauses.add(calls.pauseLeft());
    }

    assertThat(pauses)
        .doesNotHaveDuplicates()
        .allSatisfy(each -> assertThat(each).isBetween(3_500 * MILLI, 5 * SECOND));
  }

  @Test
  void pauseThatTheDependencyAsksFor_isNotShortenedByAnother() {
    rule.pause(10 * SECOND, START);
    rule.pause(SECOND, START + SECOND);

    assertThat(rule.pauseLeft(START + 4 * SECOND)).isEqualTo(6 * SECOND);
    assertThat(rule.pauseLeft(START + 11 * SECOND)).isZero();
  }

  @ParameterizedTest
  @CsvSource({"200, false", "3000, true"})
  void onlyALongPause_leavesTheMessagesToOthers(int millis, boolean leavesThem) {
    rule.pause(millis * MILLI, START);

    assertThat(rule.isReduced(START)).isTrue();
    assertThat(rule.wantsNothing(START)).isEqualTo(leavesThem);
  }

  @Test
  void shortOutage_keepsThePrefetch() {
    calls.now += 60 * SECOND;
    calls.othersFail(11);

    assertThat(rule.isOutage()).isTrue();
    assertThat(rule.isProbing(calls.now)).isFalse();
    assertThat(rule.wantsNothing(calls.now)).isFalse();
  }

  @Test
  void longOutage_wantsAMessage_onlyWhileACallCanStart() {
    calls.othersFail(20);
    long endOfPause = calls.now + calls.pauseLeft();

    assertThat(rule.wantsNothing(endOfPause - MILLI)).isTrue();
    assertThat(rule.wantsNothing(endOfPause)).isFalse();
    calls.start();
    assertThat(rule.wantsNothing(calls.now)).isTrue();
  }

  @Test
  void callThatHangsFor5Seconds_letsAnotherStart_untilItEnds() {
    calls.othersFail(20);
    long hanging = calls.start();
    assertThat(rule.tick(hanging + 4 * SECOND)).isFalse();

    calls.now += 5 * SECOND;
    assertThat(rule.tick(calls.now)).isTrue();
    calls.othersFail(1);
    assertThat(rule.limit()).isEqualTo(2);

    calls.end(hanging, new Message().with(OUTAGE_FAILURE));
    assertThat(rule.limit()).isEqualTo(1);
  }

  @Test
  void callOfASlowHandler_hangsOnlyAfterTwiceItsUsualTime() {
    long usual = calls.start();
    calls.now += 60 * SECOND;
    calls.end(usual, new Message().with(SUCCEEDED));
    calls.othersFail(20);

    long started = calls.start();

    assertThat(rule.tick(started + 110 * SECOND)).isFalse();
    assertThat(rule.tick(started + 130 * SECOND)).isTrue();
  }

  @Test
  void hangingCalls_neverExceedTheConcurrency() {
    IntStream.range(0, HANDLERS).forEach(i -> calls.start());

    assertThat(rule.tick(calls.now + 60 * SECOND)).isFalse();
    assertThat(rule.limit()).isEqualTo(HANDLERS);
  }

  @Test
  void skippedPause_doesNotEndTheOutage() {
    calls.othersFail(20);

    rule.skipPause(calls.now);

    assertThat(calls.pauseLeft()).isZero();
    assertThat(rule.isOutage()).isTrue();
  }

  @Test
  void lengthOfAnOutage_countsFromItsBeginning() {
    calls.othersFail(11);
    calls.now += 2 * SECOND;

    calls.othersFail(1);

    assertThat(rule.isProbing(calls.now)).isTrue();
  }
}
