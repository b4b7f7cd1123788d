package io.floatvalve.simulation;

import static io.floatvalve.PublishOutcome.Kind.CONFIRMED;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Where a plain client confirms all messages in time and never waits, so does a publisher. */
final class SlowBrokerTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;

  private static void assertAllConfirmedWithoutAWait(Sender sender) {
    assertThat(sender.count(CONFIRMED)).isEqualTo(sender.sent);
    assertThat(sender.longestCall).isLessThan(0.01);
  }

  @ParameterizedTest
  @CsvSource({
    "RABBITMQ, 100, 1, 30",
    "RABBITMQ, 20, 5, 30",
    "RABBITMQ, 2000, 2.5, 30",
    "RABBITMQ, 20, 1.2, 2",
    "PULSAR, 200, 2.5, 30",
    "PULSAR, 200, 2.5, 5",
    "PULSAR, 200, 4, 10",
    "PULSAR, 2000, 0.3, 30",
    "PULSAR, 2000, 2.5, 30"
  })
  void confirmsBecomeLate(Style style, int perSecond, double late, int timeout) {
    Sender sender =
        new Sender(broker.style(style), each -> each.timeout(Duration.ofSeconds(timeout)));
    sender.steady(perSecond, 3);

    broker.delayConfirms(late);
    sender.steady(perSecond, 15);

    assertAllConfirmedWithoutAWait(sender);
    assertThat(sender.slowestOutcome).isLessThan(late + 0.1);
    assertThat(sender.findings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "RABBITMQ, 20, 2.5, 30",
    "RABBITMQ, 100, 1, 30",
    "RABBITMQ, 20, 2.5, 15",
    "PULSAR, 20, 2.5, 30",
    "PULSAR, 100, 1, 30",
    "PULSAR, 20, 2.5, 15",
    "PULSAR, 8, 2.2, 10"
  })
  void confirmsAreLateFromTheStart_andTheWindowCatchesUp(
      Style style, int perSecond, double late, int timeout) {
    broker.style(style).delayConfirms(late);
    Sender sender = new Sender(broker, each -> each.timeout(Duration.ofSeconds(timeout)));

    sender.steady(perSecond, 30);

    assertThat(sender.count(CONFIRMED)).isEqualTo(sender.sent);
    assertThat(Time.now()).isLessThan(30 + late + 0.1);
  }

  @ParameterizedTest
  @EnumSource
  void burstToADistantBroker(Style style) {
    Sender sender = new Sender(broker.style(style));
    sender.instance.network.setRoundTrip(0.2);

    sender.burst(1_000);

    assertAllConfirmedWithoutAWait(sender);
    assertThat(sender.slowestOutcome).isLessThan(1.1);
  }

  @ParameterizedTest
  @EnumSource
  void burstMeetsAStall(Style style) {
    Sender sender = new Sender(broker.style(style));
    sender.steady(20, 2);

    sender.instance.network.stall(8);
    sender.burst(500);
    sender.steady(50, 10);

    assertAllConfirmedWithoutAWait(sender);
    assertThat(sender.slowestOutcome).isLessThan(8.1);
  }

  /** The window takes the messages of 6 s, and the send queue the others. */
  @ParameterizedTest
  @EnumSource
  void steadyTrafficMeetsAStall(Style style) {
    Sender sender = new Sender(broker.style(style));
    sender.steady(200, 5);

    sender.instance.network.stall(8);
    sender.steady(200, 15);

    assertAllConfirmedWithoutAWait(sender);
  }

  @Test
  void onePartitionOfFourIsFrozen() {
    Sender sender = new Sender(broker.style(Style.PULSAR).partitions(4));
    sender.steady(200, 3);

    broker.freeze(0, 15.5);
    sender.steady(200, 15);

    assertThat(sender.outcomes.get(CONFIRMED)).isGreaterThan(600 + 2_240);
    assertAllConfirmedWithoutAWait(sender);
  }

  @ParameterizedTest
  @CsvSource({"0.2, 0, 3", "0, 1, 10"})
  void bulkLoad_reachesMaxInFlight(double roundTrip, double late, double seconds) {
    Sender sender = new Sender(broker);
    sender.burst(3_000);
    sender.instance.network.setRoundTrip(roundTrip);
    broker.delayConfirms(late);

    sender.burst(40_000);

    assertThat(sender.count(CONFIRMED)).isEqualTo(sender.sent);
    assertThat(Time.now()).isLessThan(seconds);
  }

  @Test
  void bulkLoad_delaysAnotherPublisherByLessThan100Millis() throws Exception {
    Sender bulk = new Sender(broker);
    Sender other = new Sender(broker);
    Thread load = Time.inBackground(() -> bulk.loop(3));

    other.steady(50, 3);

    load.join();
    assertThat(bulk.count(CONFIRMED)).isGreaterThan(85_000);
    assertThat(other.slowestOutcome).isLessThan(0.1);
  }

  @ParameterizedTest
  @CsvSource({"true", "false"})
  void retriesAndDeadLetters_keepUp_whenConfirmsBecomeLate(boolean deadLetters) {
    AtomicInteger failures = new AtomicInteger();
    broker
        .connect()
        .consumer("orders")
        .deadLetter("dead")
        .maxAttempts(deadLetters ? 1 : 2)
        .start(
            each -> {
              if (each.attempt() == 1) {
                failures.incrementAndGet();
                each.retry();
              }
            });
    Sender sender = new Sender(broker);
    sender.steady(100, 3);

    broker.delayConfirms(1);
    sender.steady(100, 20);

    assertThat(failures).hasValueGreaterThan(2_300 - 200);
    assertThat(Time.within(4, () -> broker.messages("orders").isEmpty())).isTrue();
  }
}
