package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static io.floatvalve.internal.flow.SimulatedTime.START;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.floatvalve.internal.flow.PrefetchRule.Sample;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks how the prefetch follows the handlers, the traffic and the memory. */
final class PrefetchRuleTest {
  private static final int MIB = 1 << 20;

  @ParameterizedTest(name = "{1} with {0} MiB")
  @CsvSource({"32, 4", "3, 3", "1, 2"})
  void newConsumer_takesFewMessages_becauseTheyMayBeSlowOrLarge(long memory, int expected) {
    var rule = new PrefetchRule(16, 1_000, memory * MIB, START);

    assertThat(rule.ahead()).isEqualTo(expected);
    assertThat(rule.reason(1_000)).contains("not known yet");
    assertThat(rule.isTooMany(100)).isFalse();
  }

  @Test
  void longFirstCalls_leaveTheBacklogToOtherInstances() {
    assertThat(new SimulatedConsumer(16, 60_000).runSeconds(3).highestPrefetch()).isEqualTo(4);
  }

  @Test
  void manyHandlers_allStartWithinAFewRoundTrips() {
    var consumer = new SimulatedConsumer(1_000, 60_000).roundTripMillis(20);
    consumer.runSeconds(0.2);

    assertThat(consumer.runSeconds(0.1).busyShare()).isEqualTo(1);
  }

  @ParameterizedTest(name = "{1} for calls of {0} ms")
  @CsvSource({"100, 64", "200, 24", "1000, 4", "4000, 2"})
  void handlersThatSlowDown_getOnlyWhatTheyCanStartSoon(int callMillis, int expected) {
    var consumer = new SimulatedConsumer(16, 1).roundTripMillis(5);
    consumer.runSeconds(2);

    // No tick follows, so the rate of arrivals is still high.
    for (int second = 1; second <= 2; second++) {
      consumer.rule.handled(consumer.now() + second * SECOND, callMillis * MILLI, 16);
    }

    assertThat(consumer.prefetch()).isCloseTo(expected, withinPercentage(25));
    assertThat(consumer.reason()).contains("follows the speed of the handlers");
    assertThat(consumer.rule.handlerNanos()).isEqualTo((double) (callMillis * MILLI));
  }

  @ParameterizedTest(name = "calls of {0} ms")
  @CsvSource({"100, 150, 170", "4000, 2, 5", "20000, 2, 3"})
  void messagesForMoreThanASecond_areExcess_exceptTheFirstTwo(
      int callMillis, int kept, int tooMany) {
    var rule = new PrefetchRule(16, 1_000, 32 * MIB, START);
    rule.handled(START, callMillis * MILLI, 16);

    assertThat(rule.isTooMany(kept)).isFalse();
    assertThat(rule.isTooMany(tooMany)).isTrue();
  }

  @ParameterizedTest(name = "{2} for {0} handlers and {1} messages a second")
  @CsvSource({"4, 50, 16", "16, 50, 32", "16, 400, 100", "16, 2000, 500"})
  void lightTraffic_leavesFewMessagesToAnInstanceThatFreezes(
      int handlers, int perSecond, int expected) {
    var consumer = new SimulatedConsumer(handlers, 1).traffic(perSecond);
    consumer.runSeconds(5);

    var run = consumer.runSeconds(5);

    assertThat(run.lowestPrefetch()).isCloseTo(expected, withinPercentage(5));
    assertThat(run.highestPrefetch()).isCloseTo(expected, withinPercentage(5));
    assertThat(consumer.reason()).contains("rate at which messages arrive");
  }

  @Test
  void backlogAfterLightTraffic_soonKeepsTheHandlersBusy() {
    var consumer = new SimulatedConsumer(4, 20).traffic(50);
    consumer.runSeconds(5);

    consumer.backlog().callMillis(1).roundTripMillis(20);

    assertThat(consumer.runSeconds(2).busyShare()).isGreaterThan(0.75);
  }

  @Test
  void stuckHandlers_keepTwoMessages_untilTheyContinue() {
    var consumer = new SimulatedConsumer(16, 1).roundTripMillis(30);
    consumer.runSeconds(3);

    consumer.reportStuckHandlers();

    assertThat(consumer.prefetch()).isEqualTo(2);
    assertThat(consumer.rule.isTooMany(3)).isTrue();
    assertThat(consumer.reason()).contains("no progress");
    assertThat(consumer.runSeconds(1).busyShare()).isGreaterThan(0.95);
  }

  @Test
  void firstSlowCallAfterBeingStuck_decidesTheSpeed() {
    var consumer = new SimulatedConsumer(16, 1);
    consumer.runSeconds(2.1);
    consumer.reportStuckHandlers();

    consumer.rule.handled(consumer.now() + SECOND, SECOND, 16);

    assertThat(consumer.rule.handlerNanos()).isEqualTo((double) SECOND);
  }

  @Test
  void handlersThatAreStillIdleAtTheTick_raiseThePrefetch() {
    var consumer = new SimulatedConsumer(16, 1);
    consumer.runSeconds(3.01);
    int before = consumer.prefetch();

    consumer.rule.starved(consumer.now(), 16, 16, 0);
    consumer.rule.tick(consumer.now() + 100 * MILLI, new Sample(0, 0, 0, false));

    assertThat(consumer.prefetch()).isGreaterThan(before);
  }

  @Test
  void rateLimit_capsThePrefetch() {
    var consumer = new SimulatedConsumer(16, 1);
    consumer.runSeconds(1);

    assertThat(consumer.rule.wanted(10)).isEqualTo(10);
    assertThat(consumer.rule.reason(10)).contains("rate limit");
    assertThat(consumer.rule.reason(consumer.prefetch())).doesNotContain("rate limit");
  }

  @Test
  void lowerMemoryLimit_appliesAtOnce() {
    var consumer = new SimulatedConsumer(16, 1).messageBytes(MIB);
    consumer.runSeconds(1);

    consumer.rule.setMaxBytes(20 * MIB);

    assertThat(consumer.prefetch()).isEqualTo(20);
    assertThat(consumer.reason()).contains("memoryLimit");
  }

  @Test
  void largeMessagesThatNoHandlerHasSeenYet_stopThePrefetch() {
    var consumer = new SimulatedConsumer(16, 1);
    consumer.runSeconds(1);

    consumer.rule.tick(consumer.now(), new Sample(0, 0, 40 * MIB, false));

    assertThat(consumer.prefetch()).isEqualTo(2);
  }
}
