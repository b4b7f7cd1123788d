package io.floatvalve.internal.flow;

import static io.floatvalve.internal.flow.SimulatedPublisher.Broker.PULSAR;
import static io.floatvalve.internal.flow.SimulatedPublisher.Broker.RABBIT;
import static io.floatvalve.internal.flow.SimulatedTime.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks when a caller waits because the queued messages would take too long to send. */
final class SendBacklogTest {
  private SimulatedPublisher publisher = new SimulatedPublisher(PULSAR);

  private SendBacklog backlog() {
    return publisher.window.backlog();
  }

  private long inSeconds(double seconds) {
    return publisher.now() + (long) (seconds * SECOND);
  }

  @Test
  void shortBacklog_limitsNothing() {
    publisher.brokerRate(100).loop().runSeconds(2);

    assertThat(backlog().hasSpace(1_000, 1 << 20)).isTrue();
    assertThat(backlog().nanosToConfirm()).isZero();
  }

  @ParameterizedTest(name = "{1} with a timeout of {0} s")
  @CsvSource({"10, 100", "30, 300", "120, 300"})
  void lastingBacklog_queuesOnlyWhatIsSentSoon(int timeout, long messages) {
    publisher = new SimulatedPublisher(PULSAR, timeout);
    publisher.messageBytes(1_000).brokerRate(100).loop().runSeconds(3);

    long fewer = messages - 10;
    long more = messages + 10;
    assertThat(backlog().hasSpace(fewer, fewer * 1_000)).isTrue();
    assertThat(backlog().hasSpace(more, 0)).as("too many messages").isFalse();
    assertThat(backlog().hasSpace(1, more * 1_000)).as("too many bytes").isFalse();
  }

  @Test
  void limits_endWithTheBacklog() {
    publisher.brokerRate(100).loop().runSeconds(5);

    publisher.steady(0).runSeconds(2);

    assertThat(backlog().hasSpace(1_000, 1 << 20)).isTrue();
    assertThat(backlog().nanosToConfirm()).isZero();
  }

  @ParameterizedTest(name = "the last {1} of 30 s, at {0} messages a second")
  @CsvSource({"5000, 3", "20, 15"})
  void messageInABacklog_isNotSentAtTheEndOfItsTimeout(int rate, int seconds) {
    publisher.brokerRate(rate).loop().runSeconds(20);

    assertThat(backlog().nanosToConfirm()).isEqualTo(seconds * SECOND);
  }

  @Test
  void shortTimeout_stillLeavesTimeForThePauseOfAQuota() {
    publisher = new SimulatedPublisher(PULSAR, 4).quota(100).loop();
    publisher.runSeconds(20);

    double pause = publisher.runSeconds(10).longestConfirmSeconds();

    assertThat(backlog().nanosToConfirm() / 1e9).isBetween(1.1 * pause, 3.0);
  }

  @Test
  void constantDelayOfRabbit_needsNoMargin() {
    publisher = new SimulatedPublisher(RABBIT).delayMillis(4_000).loop();
    publisher.runSeconds(13);

    assertThat(backlog().nanosToConfirm()).isBetween(4 * SECOND, 5 * SECOND);
  }

  @Test
  void broker_isSilentAfter3Seconds() {
    publisher.steady(100).runSeconds(5);

    assertThat(backlog().isSilent(inSeconds(2.9))).isFalse();
    assertThat(backlog().isSilent(inSeconds(3.1))).isTrue();
    assertThat(backlog().isPausing(inSeconds(2))).isFalse();
  }

  @Test
  void brokerInABacklog_mayPauseFor18Seconds() {
    publisher.loop().runSeconds(0.1);

    assertThat(backlog().isPausing(inSeconds(0))).isFalse();
    assertThat(backlog().isPausing(inSeconds(17.9))).isTrue();
    assertThat(backlog().isSilent(inSeconds(17.9))).isFalse();
    assertThat(backlog().isPausing(inSeconds(18.1))).isFalse();
    assertThat(backlog().isSilent(inSeconds(18.1))).isTrue();
  }

  @Test
  void brokerWithAQuota_looksLikeOneAllTheTime() {
    publisher.quota(20).loop().runSeconds(20);

    for (int second = 0; second < 15; second++) {
      publisher.runSeconds(1);
      assertThat(backlog().isPausing(publisher.now())).isTrue();
    }
  }

  @Test
  void suddenStallOfAQuickBroker_doesNotLookLikeAQuota() {
    publisher.loop().runSeconds(3);

    assertThat(backlog().isPausing(inSeconds(2))).isFalse();
  }
}
