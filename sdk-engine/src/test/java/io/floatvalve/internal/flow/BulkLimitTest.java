package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedPublisher.Broker.RABBIT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.floatvalve.internal.flow.SimulatedPublisher.Broker;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a bulk load gets the broker's full rate, but does not hold up other publishers. */
final class BulkLimitTest {
  private final SimulatedPublisher publisher = new SimulatedPublisher(RABBIT);

  @ParameterizedTest(name = "{3} for {0} messages of {1} KiB a second, {2} ms away")
  @CsvSource({
    "30000, 1, 1, 2250",
    "30000, 64, 1, 2250",
    "10000, 1, 100, 3000",
    "12000, 1, 1, 1000",
    "1500, 64, 1, 128"
  })
  void bulkLoad_reachesTheFullRate_withASmallWindow(int rate, int size, int millis, int window) {
    publisher.brokerRate(rate).messageBytes(size << 10).delayMillis(millis).loop().runSeconds(3);

    assertThat(publisher.runSeconds(1).confirmed()).isCloseTo(rate, withinPercentage(1));
    assertThat(publisher.unconfirmed()).isCloseTo(window, withinPercentage(5));
  }

  @ParameterizedTest
  @ValueSource(ints = {200, 500})
  void fastBulkLoad_regainsItsRate_whenConfirmsBecomeLate(int millis) {
    publisher.brokerRate(20_000).loop().runSeconds(2);

    publisher.delayMillis(millis).runSeconds(5);

    assertThat(publisher.runSeconds(1).confirmed()).isCloseTo(20_000, withinPercentage(10));
  }

  @Test
  void limit_endsSoonAfterTheBulkLoad() {
    publisher.loop().runSeconds(2);

    publisher.steady(2_000).runSeconds(0.5);
    assertThat(publisher.window.size()).isEqualTo(1_000);

    publisher.runSeconds(3);
    assertThat(publisher.delayMillis(2_500).runSeconds(5).hadToWait()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({"RABBIT, true", "PULSAR, false"})
  void longSilence_liftsTheLimit_unlessAQuotaMayBeItsCause(Broker broker, boolean lifted) {
    var loop = new SimulatedPublisher(broker).loop();
    loop.runSeconds(2);
    int before = loop.window.size();

    loop.delayMillis(2_500).runSeconds(2.55);

    assertThat(loop.window.size() > before).isEqualTo(lifted);
  }
}
