package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedPublisher.Broker.PULSAR;
import static io.floatvalve.internal.flow.SimulatedPublisher.Broker.RABBIT;
import static io.floatvalve.internal.flow.SimulatedTime.MILLI;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.floatvalve.internal.flow.SimulatedPublisher.Broker;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the rules in the comment of {@link ConfirmWindow}. */
final class ConfirmWindowTest {
  @ParameterizedTest(name = "{0}: {2} messages of {1} KiB")
  @CsvSource({"RABBIT, 1, 256", "PULSAR, 1, 16", "RABBIT, 128, 8", "RABBIT, 5000, 2"})
  void newChannel_sendsLittleBeforeItsFirstConfirm(Broker broker, int size, int expected) {
    var publisher = new SimulatedPublisher(broker).messageBytes(size << 10).brokerRate(0);

    publisher.loop().runSeconds(0.1);

    assertThat(publisher.unconfirmed()).isEqualTo(expected);
  }

  @ParameterizedTest(name = "{0}, {1} ms away: {2} round trips")
  @CsvSource({"RABBIT, 250, 2", "RABBIT, 2500, 2", "PULSAR, 250, 5", "PULSAR, 2500, 5"})
  void firstThousandMessages_takeFewRoundTrips(Broker broker, int millis, int roundTrips) {
    var publisher = new SimulatedPublisher(broker).delayMillis(millis).burst(1_000);

    var run = publisher.runSeconds((roundTrips + 0.5) * millis / 1_000);

    assertThat(run.confirmed()).isEqualTo(1_000);
  }

  @ParameterizedTest(name = "at most {1} times in {0} ms")
  @CsvSource({"100, 3", "1500, 5"})
  void windowOnPulsar_growsStepByStep(int millis, int factor) {
    var publisher = new SimulatedPublisher(PULSAR).delayMillis(millis).loop();

    for (int roundTrip = 0; roundTrip < 5; roundTrip++) {
      int before = publisher.window.size();
      publisher.runSeconds(millis / 1e3);
      assertThat(publisher.window.size()).isBetween(before, factor * before);
    }
  }

  @ParameterizedTest(name = "{0} with a timeout of {1} s: {2} ms")
  @CsvSource({"RABBIT, 30, 5500", "PULSAR, 30, 5500", "RABBIT, 6, 3500", "PULSAR, 6, 3500"})
  void steadyService_neverWaits_whenConfirmsBecomeLate(Broker broker, int timeout, int millis) {
    var publisher = new SimulatedPublisher(broker, timeout).steady(100);
    publisher.runSeconds(5);

    assertThat(publisher.delayMillis(millis).runSeconds(15).hadToWait()).isFalse();
  }

  @ParameterizedTest(name = "{1} with a timeout of {0} s")
  @CsvSource({"120, 600", "30, 600", "6, 400"})
  void stalledBroker_getsOnlyTheMessagesOfAFewSeconds(int timeout, int expected) {
    var publisher = new SimulatedPublisher(RABBIT, timeout).steady(100);
    publisher.runSeconds(5);

    publisher.brokerRate(0).runSeconds(10);

    assertThat(publisher.unconfirmed()).isCloseTo(expected, withinPercentage(5));
  }

  @ParameterizedTest(name = "{1} s with a timeout of {0} s")
  @CsvSource({"120, 6", "30, 6", "15, 3", "5, 2", "2, 1"})
  void loopOnASlowLink_getsItsConfirmsWellWithinTheTimeout(int timeout, double seconds) {
    var publisher = new SimulatedPublisher(RABBIT, timeout).messageBytes(10_000).brokerRate(100);
    assertThat(publisher.loop().runSeconds(15).longestConfirmSeconds()).isLessThan(timeout);

    var run = publisher.runSeconds(10);

    assertThat(run.longestConfirmSeconds()).isCloseTo(seconds, withinPercentage(15));
    assertThat(run.confirmed()).isCloseTo(1_000, withinPercentage(1));
  }

  @Test
  void messagesThatEachNeedSecondsOnTheLink_doNotTimeOut() {
    var publisher = new SimulatedPublisher(RABBIT).messageBytes(1 << 20).brokerRate(0.15);

    assertThat(publisher.loop().runSeconds(90).longestConfirmSeconds()).isLessThan(30);
  }

  @ParameterizedTest
  @ValueSource(ints = {5, 20, 100})
  void loopUnderAQuota_usesAllOfIt_andNoMessageTimesOut(int quota) {
    var publisher = new SimulatedPublisher(PULSAR).quota(quota).loop();

    var run = publisher.runSeconds(60);

    assertThat(run.confirmed()).isGreaterThanOrEqualTo(60 * quota);
    assertThat(run.longestConfirmSeconds()).isLessThan(15);
    assertThat(publisher.window.size())
        .as("6 s of the quota")
        .isCloseTo(6 * quota, withinPercentage(10));
  }

  @ParameterizedTest
  @EnumSource
  void window_shrinks_whenTheBrokerSlowsDown(Broker broker) {
    var publisher = new SimulatedPublisher(broker).brokerRate(100).loop();
    publisher.runSeconds(10);

    publisher.brokerRate(20).runSeconds(10);

    assertThat(publisher.window.size()).isCloseTo(120, withinPercentage(10));
  }

  @ParameterizedTest(name = "{0} with a timeout of {1} s: {2} ms")
  @CsvSource({"RABBIT, 30, 8000", "PULSAR, 10, 2500"})
  void lateConfirms_doNotShrinkTheWindowOfALoop(Broker broker, int timeout, int millis) {
    var publisher = new SimulatedPublisher(broker, timeout).brokerRate(200).delayMillis(millis);
    publisher.loop().runSeconds(40);

    assertThat(publisher.runSeconds(40).confirmed()).isCloseTo(8_000, withinPercentage(10));
  }

  @Test
  void confirm_isPrompt_ifItTookAboutAsLongAsTheQuickest() {
    var publisher = new SimulatedPublisher(RABBIT).delayMillis(100).burst(1);
    publisher.runSeconds(1);
    assertThat(publisher.window.isPrompt(130 * MILLI)).isTrue();
    assertThat(publisher.window.isPrompt(500 * MILLI)).isFalse();

    publisher.delayMillis(1).burst(1).runSeconds(1);
    assertThat(publisher.window.isPrompt(5 * MILLI)).isTrue();
    assertThat(publisher.window.isPrompt(130 * MILLI)).isFalse();
  }

  @ParameterizedTest(name = "{1} s of messages for a delay of {0} s")
  @CsvSource({"5, 15", "10, 20"})
  void windowOnRabbit_followsTheDelay_butStaysBelowTheTimeout(int delay, int seconds) {
    var publisher = new SimulatedPublisher(RABBIT).steady(10).delayMillis(delay * 1_000);
    publisher.runSeconds(15);

    publisher.steady(100).runSeconds(60);

    assertThat(publisher.window.size()).isCloseTo(100 * seconds, withinPercentage(5));
  }

  @Test
  void fewLargeMessagesOnASlowLink_leaveTheWindowOpenForSmallOnes() {
    var publisher = new SimulatedPublisher(RABBIT).messageBytes(100_000).brokerRate(10).loop();

    publisher.runSeconds(5);

    assertThat(publisher.unconfirmed()).isLessThan(100);
    assertThat(publisher.window.maySend(200, 200)).isTrue();
  }

  @Test
  void smallMessagesAtASlowBroker_leaveTheWindowOpenForLargeOnes() {
    var publisher = new SimulatedPublisher(PULSAR).brokerRate(20).loop();

    publisher.runSeconds(5);

    assertThat(publisher.window.maySend(5, 500_000)).isTrue();
  }
}
