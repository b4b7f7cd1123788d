package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.BackOffModel.Answer.DONE;
import static io.floatvalve.internal.flow.BackOffModel.Answer.REFUSED;
import static io.floatvalve.internal.flow.BackOffModel.Answer.WITHOUT_A_CALL;
import static io.floatvalve.internal.flow.BackOffModel.MS;
import static io.floatvalve.internal.flow.BackOffModel.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.flow.BackOffModel.Answer;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Consumers of 16 handlers call a service that needs 20 ms, in simulated time. */
@ParameterizedClass
@ValueSource(longs = {1, 2, 3})
final class BackOffRuleTest {
  private static final long MINUTE = 60 * SECOND;
  private static final double FULL_RATE = 800;

  private final long seed;
  private BackOffModel model;

  BackOffRuleTest(long seed) {
    this.seed = seed;
    model = new BackOffModel(seed, 1, 16);
  }

  private Answer upAfter(long nanos) {
    return model.now > nanos ? DONE : REFUSED;
  }

  private void assertAllHandled(int messages) {
    model.run(60 * MINUTE);
    assertThat(model.dead).isEmpty();
    assertThat(model.handled).hasSize(messages);
  }

  private void assertOnlyBadOnesDie(int messages, IntPredicate isBad) {
    model.service = (instance, message) -> isBad.test(message) ? REFUSED : DONE;
    model.run(600 * MINUTE);
    assertThat(model.dead)
        .isNotEmpty()
        .containsExactlyInAnyOrderElementsOf(
            IntStream.range(0, messages).filter(isBad).boxed().toList());
  }

  @Test
  void outage_getsFewCalls_andFullSpeedReturns() {
    model.publish(10_000, 0);
    model.service = (instance, message) -> upAfter(30 * SECOND);

    assertAllHandled(10_000);

    assertThat(model.refusals).isBetween(16, 60);
    assertThat(model.lastHandled).isLessThan((30 + 13 + 5) * SECOND);
  }

  @ParameterizedTest
  @CsvSource({"500,0", "10,0", "2,0", "10,1000", "2,1000", "2,20"})
  void messagesThatNeedNoCall_putNoBlameOnOthers(int oneIn, int intervalMillis) {
    model.publish(1_000, intervalMillis * MS);
    model.service =
        (instance, message) -> message % oneIn == oneIn / 2 ? WITHOUT_A_CALL : upAfter(15 * MINUTE);

    assertAllHandled(1_000);
  }

  @Test
  void cacheThatServesNearlyAll_makesOthersLookBad() {
    model.publish(900, SECOND);
    model.service =
        (instance, message) -> message % 20 == 0 ? upAfter(15 * MINUTE) : WITHOUT_A_CALL;

    model.run(60 * MINUTE);

    assertThat(model.dead).hasSizeBetween(1, 30).allMatch(message -> message % 20 == 0);
  }

  @ParameterizedTest
  @CsvSource({"0,3", "1,1"})
  void quota_isUsed_withoutDeadLetters(int retryAfterSeconds, int refusalsPerMessage) {
    model.publish(1_500, 0);
    int[] calls = new int[3_600];
    Answer tooMany = new Answer(Result.REFUSED, MS, retryAfterSeconds * SECOND);
    model.service = (instance, message) -> calls[(int) (model.now / SECOND)]++ < 2 ? DONE : tooMany;

    assertAllHandled(1_500);

    assertThat(model.rate()).isGreaterThan(0.98 * 2);
    assertThat(model.refusals).isLessThan(1_500 * refusalsPerMessage);
  }

  /** Bad messages that circle are more than a tenth of the calls, unless they are rare. */
  @ParameterizedTest
  @CsvSource({"100,20", "100,2000", "50,20", "20,20"})
  void badMessages_reachTheDeadLetters(int oneIn, int intervalMillis) {
    model.publish(5_000 + 1_500_000 / intervalMillis, intervalMillis * MS);

    assertOnlyBadOnesDie(
        5_000, message -> message < 5_000 && new SplittableRandom(message).nextInt(oneIn) == 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void badMessageAtNight_reachesTheDeadLetters(int processes) {
    model = new BackOffModel(seed, processes, 16);
    model.publish(60, MINUTE);

    assertOnlyBadOnesDie(60, message -> message == 3);
  }

  @Test
  void deadTenantAtTheHead_delaysOthersForMinutes() {
    model.publish(1_000, 0);
    model.service = (instance, message) -> message < 100 ? REFUSED : DONE;

    model.run(10 * MINUTE);

    assertThat(model.handled).hasSize(900);
  }

  @Test
  void badMessagesThatCircle_doNotSlowTheOthers() {
    model.publish(8_000, 5 * MS);
    model.service = (instance, message) -> message % 5 == 0 ? REFUSED : DONE;

    model.run(40 * SECOND);

    assertThat(model.rate()).isGreaterThan(0.95 * 160);
  }

  @ParameterizedTest
  @CsvSource({
    "1,16,4,1",
    "1,16,4,20",
    "1,200,4,1",
    "3,16,4,1",
    "3,16,4,20",
    "1,200,50,20",
    "1,16,1,1"
  })
  void capacity_isUsed_withFewRefusals(
      int processes, int concurrency, int capacity, int refusalMillis) {
    model = new BackOffModel(seed, processes, concurrency);
    model.publish(1_750 * capacity, 0);
    Answer busy = new Answer(Result.REFUSED, refusalMillis * MS, 0);
    model.service = (instance, message) -> model.accepted < capacity ? DONE : busy;

    model.run(30 * SECOND);

    assertThat(model.rate()).isGreaterThan(0.9 * 50 * capacity);
    assertThat(model.refusedShare()).isLessThan(0.15);
    assertThat(model.dead).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.05, 0.1, 0.2})
  void steadyShareOfErrors_isNoOverload(double share) {
    model.publish(15_000, 0);
    model.service = (instance, message) -> model.random.nextDouble() < share ? REFUSED : DONE;

    model.run(15 * SECOND);

    assertThat(model.rate()).isGreaterThan(0.85 * FULL_RATE);
  }

  /** With an order, a refused message comes again at once. */
  @Test
  void badBackendOfFive_makesNoDeadLetterUnderAnOrder() {
    model.refusedDelay = 25 * MS;
    model.publish(100_000, 0);
    model.service = (instance, message) -> model.random.nextInt(5) == 0 ? REFUSED : DONE;

    assertAllHandled(100_000);
  }

  @Test
  void overloadWhileOnlyRefusedMessagesAreLeft_makesNoDeadLetter() {
    model.refusedDelay = MINUTE;
    model.publish(2_000, 0);
    model.service = (instance, message) -> message % 5 == 0 ? REFUSED : DONE;
    model.run(MINUTE - SECOND);
    assertThat(model.handled).hasSize(1_600);
    model.refusals = 0;
    model.refusedDelay = SECOND;
    model.service = (instance, message) -> model.accepted < 1 ? DONE : REFUSED;

    assertAllHandled(2_000);

    assertThat(model.refusals).isLessThan(400 / 2);
  }

  @Test
  void overloadAfterSteadyErrors_isStillFound() {
    model.publish(20_000, 0);
    AtomicInteger calls = new AtomicInteger();
    model.service = (instance, message) -> calls.incrementAndGet() % 5 == 0 ? REFUSED : DONE;
    model.run(SECOND);
    model.refusals = 0;
    model.handled.clear();

    model.service = (instance, message) -> model.accepted < 4 ? DONE : REFUSED;
    model.run(10 * SECOND);

    assertThat(model.refusedShare()).isLessThan(0.15);
  }

  @Test
  void successWithinAnOutage_doesNotSlowTheReturn() {
    model.publish(1_000, 0);
    AtomicBoolean lucky = new AtomicBoolean(true);
    model.service =
        (instance, message) ->
            model.now < 5 * SECOND
                    || model.now > MINUTE
                    || (model.now > 30 * SECOND && lucky.getAndSet(false))
                ? new Answer(Result.SUCCEEDED, SECOND, 0)
                : REFUSED;

    model.run(MINUTE + 12 * SECOND);

    assertThat(model.instances.get(0).limit()).isEqualTo(16);
  }

  @Test
  void restartInAnOutage_blamesNoMessageForOneSuccess() {
    BackOffRule restarted = new BackOffRule(1, model.random, MINUTE);
    BackOffModel.Job withoutACall = new BackOffModel.Job();
    withoutACall.result = Result.SUCCEEDED;
    BackOffModel.Job waiting = new BackOffModel.Job();
    waiting.result = Result.REFUSED;
    waiting.refusal = new BackOffRule.Refusal(1, MINUTE - SECOND);

    restarted.judge(List.of(withoutACall), MINUTE + 1, MINUTE + 2);
    restarted.judge(List.of(waiting), MINUTE + 3, MINUTE + 4);

    assertThat(waiting.blamed).isFalse();
    assertThat(waiting.refusal.nanos()).isEqualTo(MINUTE + 4);
  }

  @Test
  void callsThatHang_doNotHoldThePermits() {
    model.publish(50, 0);
    AtomicInteger hanging = new AtomicInteger();
    model.service =
        (instance, message) ->
            model.now > 10 * SECOND && hanging.getAndIncrement() < 3
                ? new Answer(Result.REFUSED, 600 * MINUTE, 0)
                : upAfter(10 * SECOND);

    model.run(35 * SECOND);

    assertThat(model.handled).hasSize(47);
  }

  @Test
  void lastingOutage_wantsOneMessage_onlyWhenACallMayStart() {
    model.publish(100, 0);
    model.service = (instance, message) -> upAfter(MINUTE);
    BackOffRule rule = model.instances.get(0);
    model.run(SECOND / 2);
    assertThat(List.of(rule.isOutage(), rule.wantsNothing(model.now))).containsExactly(true, false);

    model.run(10 * SECOND);

    long pauseEnd = model.now + rule.pauseLeft(model.now);
    assertThat(rule.wantsNothing(pauseEnd - 1)).isTrue();
    assertThat(rule.wantsNothing(pauseEnd)).isFalse();
    assertThat(rule.isProbing(pauseEnd)).isTrue();
    assertAllHandled(100);
    assertThat(rule.isProbing(model.now)).isFalse();
  }
}
