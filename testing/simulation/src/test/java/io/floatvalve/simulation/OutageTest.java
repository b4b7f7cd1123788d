package io.floatvalve.simulation;

import static io.floatvalve.simulation.Shop.Answer.DONE;
import static io.floatvalve.simulation.Shop.Answer.REFUSED;
import static io.floatvalve.simulation.Shop.Answer.WITHOUT_A_CALL;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.simulation.Shop.Answer;
import io.floatvalve.simulation.broker.Instance;
import io.floatvalve.test.InMemoryMessaging;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The promises of {@code docs/outages.md}. A call needs 20 ms, so 16 handlers make 800 a second.
 */
@Tag("slow")
final class OutageTest {
  private static final double MINUTE = 60;

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final Shop shop = new Shop(time.broker);

  private static Answer upAfter(double seconds) {
    return Time.now() > seconds ? DONE : REFUSED;
  }

  @Test
  void outage_getsFewCalls_andFullSpeedReturns() {
    shop.publish(4_000);
    shop.service = (instance, message) -> upAfter(30);
    Instance instance = shop.start();

    Time.sleep(29);
    assertThat(instance.health().findings()).map(Health.Finding::code).contains("backing-off");
    shop.assertAllHandledOnce();

    assertThat(shop.refusals).isBetween(16, 60);
    assertThat(shop.lastHandled).isLessThan(30 + 5 + 5.5);
  }

  @ParameterizedTest
  @CsvSource({"500,1000", "10,1000", "2,1000", "10,1", "2,1", "2,50"})
  void messagesThatNeedNoCall_doNotHideTheOutage(int oneIn, int perSecond) {
    shop.service =
        (instance, message) -> message % oneIn == oneIn / 2 ? WITHOUT_A_CALL : upAfter(15 * MINUTE);
    shop.start();

    shop.publish(1_000, perSecond);

    shop.assertAllHandledOnce();
  }

  @Test
  void cacheThatServesNearlyAll_makesNoDeadLetter() {
    shop.service = (instance, message) -> message % 20 == 0 ? upAfter(15 * MINUTE) : WITHOUT_A_CALL;
    shop.start();

    shop.publish(900, 1);

    shop.assertAllHandledOnce();
  }

  @ParameterizedTest
  @CsvSource({"0,3", "1,1"})
  void quota_isUsed_withoutDeadLetters(int retryAfter, int refusalsPerMessage) {
    shop.publish(600);
    int[] calls = new int[3_700];
    Answer tooMany = new Answer(false, 0.001, retryAfter);
    shop.service = (instance, message) -> calls[(int) Time.now()]++ < 2 ? DONE : tooMany;

    shop.start();

    shop.assertAllHandledOnce();
    assertThat(shop.rate()).isGreaterThan(0.98 * 2);
    assertThat(shop.refusals).isLessThan(600 * refusalsPerMessage);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void lowQuota_costsAtMostTwoRefusalsForEachMessage(boolean evenlySpread) {
    shop.publish(80);
    int[] calls = new int[1_000];
    int perSecond = evenlySpread ? 2 : 1;
    shop.service =
        (instance, message) ->
            calls[(int) (Time.now() * perSecond)]++ < 2 / perSecond ? DONE : REFUSED;

    shop.start();

    shop.assertAllHandledOnce();
    assertThat(shop.refusals).isLessThanOrEqualTo(160);
    assertThat(shop.lastHandled).isLessThan(42);
  }

  private void assertOnlyBadOnesDie(int messages, double perSecond, IntPredicate isBad) {
    shop.service = (instance, message) -> isBad.test(message) ? REFUSED : DONE;
    shop.publish(messages, perSecond);
    shop.awaitTheEnd();
    assertThat(shop.deadLetters())
        .isNotEmpty()
        .containsExactlyInAnyOrderElementsOf(
            IntStream.range(0, messages).filter(isBad).boxed().toList());
  }

  @ParameterizedTest
  @CsvSource({"100,10", "100,0.5", "20,10"})
  void badMessages_reachTheDeadLetters(int oneIn, double perSecond) {
    shop.start(each -> each.maxOutage(Time.seconds(5 * MINUTE)));

    assertOnlyBadOnesDie(
        1_000 + (int) (15 * MINUTE * perSecond),
        perSecond,
        message -> message < 1_000 && new SplittableRandom(message).nextInt(oneIn) == 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void badMessageAtNight_reachesTheDeadLetters(int instances) {
    IntStream.range(0, instances)
        .forEach(i -> shop.start(each -> each.maxOutage(Time.seconds(5 * MINUTE))));

    assertOnlyBadOnesDie(60, 1 / MINUTE, message -> message == 3);
  }

  @Test
  void deadTenantAtTheHead_delaysOthersForMinutes() {
    shop.publish(1_000);
    shop.service = (instance, message) -> message < 100 ? REFUSED : DONE;

    shop.start();

    assertThat(Time.within(10 * MINUTE, () -> shop.handled.size() == 900)).isTrue();
  }

  @Test
  void deadTenantAtTheHead_letsOthersPassInMemoryToo() {
    try (InMemoryMessaging messaging = InMemoryMessaging.create()) {
      List<String> numbers = IntStream.range(0, 200).mapToObj(String::valueOf).toList();
      messaging.publisher("orders", Codec.text()).open().publishAll(numbers);

      messaging
          .consumer("orders", Codec.text())
          .backOffOn(RejectedExecutionException.class)
          .start(
              delivery -> {
                Time.sleep(0.001);
                if (Integer.parseInt(delivery.value()) < 100) {
                  throw new RejectedExecutionException();
                }
              });

      assertThat(Time.within(10 * MINUTE, () -> messaging.messages("orders").size() == 100))
          .isTrue();
    }
  }

  @Test
  void badMessagesThatCircle_doNotSlowTheOthers() {
    shop.service = (instance, message) -> message % 5 == 0 ? REFUSED : DONE;
    shop.start();

    shop.publish(4_000, 200);

    assertThat(shop.rate()).isGreaterThan(0.95 * 160);
  }

  @ParameterizedTest
  @CsvSource({"1,16,4,1", "1,16,4,20", "1,200,4,1", "3,16,4,1", "3,16,4,20", "1,16,1,1"})
  void capacity_isUsed_withFewRefusals(
      int instances, int concurrency, int capacity, int refusalMillis) {
    shop.publish(1_750 * capacity);
    Answer busy = new Answer(false, refusalMillis / 1e3, 0);
    shop.service = (instance, message) -> shop.accepted < capacity ? DONE : busy;

    IntStream.range(0, instances).forEach(i -> shop.start(each -> each.concurrency(concurrency)));
    Time.sleep(30);

    assertThat(shop.rate()).isGreaterThan(0.9 * 50 * capacity);
    assertThat(shop.refusedShare()).isLessThan(0.15);
    assertThat(shop.deadLetters()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(doubles = {0.05, 0.1, 0.2})
  void steadyShareOfErrors_isNoOverload(double share) {
    shop.publish(8_000);
    shop.service = (instance, message) -> shop.random.nextDouble() < share ? REFUSED : DONE;

    shop.start();
    Time.sleep(8);

    assertThat(shop.rate()).isGreaterThan(0.85 * 800);
  }

  @Test
  void badBackendOfFive_makesNoDeadLetterUnderAnOrder() {
    shop.publish(10_000);
    shop.service = (instance, message) -> shop.random.nextInt(5) == 0 ? REFUSED : DONE;

    shop.start(each -> each.orderedBy(Message::key));

    shop.assertAllHandledOnce();
  }

  @Test
  void overloadWhileOnlyRefusedMessagesAreLeft_makesNoDeadLetter() {
    shop.publish(2_000);
    shop.service = (instance, message) -> message % 5 == 0 ? REFUSED : DONE;
    shop.start();
    assertThat(Time.within(MINUTE, () -> shop.handled.size() == 1_600)).isTrue();

    shop.refusals = 0;
    shop.service = (instance, message) -> shop.accepted < 1 ? DONE : REFUSED;

    shop.assertAllHandledOnce();
    assertThat(shop.refusals).isLessThan(400 / 2);
  }

  @Test
  void overloadAfterSteadyErrors_isStillFound() {
    shop.publish(5_000);
    AtomicInteger calls = new AtomicInteger();
    shop.service = (instance, message) -> calls.incrementAndGet() % 5 == 0 ? REFUSED : DONE;
    shop.start();
    Time.sleep(1);
    shop.refusals = 0;
    shop.handled.clear();

    shop.service = (instance, message) -> shop.accepted < 4 ? DONE : REFUSED;
    Time.sleep(10);

    assertThat(shop.refusedShare()).isLessThan(0.15);
  }

  @Test
  void successWithinAnOutage_doesNotSlowTheReturn() {
    shop.publish(1_000);
    AtomicBoolean lucky = new AtomicBoolean(true);
    shop.service =
        (instance, message) ->
            Time.now() < 5 || Time.now() > MINUTE || (Time.now() > 30 && lucky.getAndSet(false))
                ? Answer.doneAfter(1)
                : REFUSED;

    shop.start();

    Time.sleep(MINUTE);
    assertThat(Time.within(12, () -> shop.accepted == 16)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 16})
  void messageWhoseCallsNeverEnd_leavesHalfOfTheHandlersToOthers(int concurrency) {
    AtomicBoolean silent = new AtomicBoolean(true);
    shop.service =
        (instance, message) -> {
          Time.within(3_000, () -> message > 0 || !silent.get());
          return DONE;
        };
    shop.start(
        each ->
            each.concurrency(concurrency)
                .handlerTimeout(Time.seconds(1))
                .retryDelays(Time.seconds(1))
                .maxAttempts(100));

    shop.publish(100, 1);

    assertThat(shop.handled).hasSize(99);
    silent.set(false);
    assertThat(Time.within(10, () -> time.broker.messages("orders").isEmpty())).isTrue();
    assertThat(shop.handled).contains(0);
  }

  @Test
  void close_reportsARunningHandler_alsoAfterALostConnection() {
    shop.publish(1);
    shop.service = (instance, message) -> Answer.doneAfter(10);
    Instance instance = shop.start();
    Time.sleep(1);

    instance.network.cut(60);
    Time.sleep(1);

    assertThat(instance.close(Time.seconds(1))).isFalse();
  }

  @Test
  void callsThatHang_doNotHoldThePermits() {
    shop.publish(50);
    AtomicInteger hanging = new AtomicInteger();
    shop.service =
        (instance, message) ->
            Time.now() > 10 && hanging.getAndIncrement() < 3
                ? Answer.doneAfter(MINUTE)
                : upAfter(10);

    shop.start();
    Time.sleep(35);

    assertThat(shop.handled).hasSize(47);
    shop.assertAllHandledOnce();
  }
}
