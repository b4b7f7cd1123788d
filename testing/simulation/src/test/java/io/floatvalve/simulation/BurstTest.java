package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublisherBuilder;
import io.floatvalve.simulation.broker.SimulatedBroker;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Bursts that a plain client has confirmed after one round trip. */
final class BurstTest {
  enum Before {
    NOTHING,
    A_QUIET_SECOND,
    STEADY_TRAFFIC
  }

  @RegisterExtension final SimulatedTime time = new SimulatedTime();
  private final SimulatedBroker broker = time.broker;

  @ParameterizedTest
  @EnumSource
  void withTheDefaultTimeout_allAreConfirmed(Style style) {
    broker.style(style);
    for (double late : List.of(0.2, 1.5, 2.5, 4.0)) {
      assertBurstsAreConfirmed(late, settings -> settings);
    }
  }

  @ParameterizedTest
  @CsvSource({"RABBITMQ, 0.25, 2", "RABBITMQ, 7, 30", "PULSAR, 0.12, 2", "PULSAR, 2, 30"})
  void withADeadline_allAreConfirmed(Style style, double late, double timeout) {
    broker.style(style);
    assertBurstsAreConfirmed(late, settings -> settings.timeout(Time.seconds(timeout)));
  }

  @Test
  void fewLargeMessagesAmongSmallOnes_doNotKeepTheWindowSmall() {
    Sender sender = new Sender(broker.style(Style.PULSAR));
    sender.steady(20, 1);
    broker.delayConfirms(3);
    Random sizes = new Random(1);

    sender.publisher.publishAll(
        Stream.generate(() -> new byte[sizes.nextInt(50) == 0 ? 200_000 : 100])
            .limit(2_500)
            .toList());

    assertThat(Time.now()).isLessThan(40);
  }

  @ParameterizedTest
  @CsvSource({"60, 1000000, 7, 30", "3000, 50000, 7, 30", "60, 1000000, 0.38, 2"})
  void burstThatFillsTheMemory_isConfirmedByALateRabbitMq(
      int messages, int bytes, double late, int timeout) {
    Sender sender = new Sender(broker, each -> each.timeout(Time.seconds(timeout)));
    sender.steady(10, 3);
    broker.delayConfirms(late);

    sender.ofSize(bytes).burst(messages);

    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(sender.sent);
  }

  @Test
  void laterBurstToADistantBroker_needsOneRoundTrip() {
    Sender sender = new Sender(broker);
    sender.instance.network.setRoundTrip(0.25);
    sender.publisher.publishAll(Collections.nCopies(6_000, new byte[1]));
    Time.sleep(5);
    double start = Time.now();

    sender.publisher.publishAll(Collections.nCopies(2_000, new byte[1]));

    assertThat(Time.now() - start).isLessThan(0.45);
  }

  private void assertBurstsAreConfirmed(
      double late, UnaryOperator<PublisherBuilder<byte[]>> settings) {
    for (Before before : Before.values()) {
      for (int[] burst : new int[][] {{200, 1_000}, {1_000, 100}, {100, 50_000}}) {
        broker.delayConfirms(0);
        Sender sender = new Sender(broker, settings);
        sender.steady(10, before == Before.NOTHING ? 0 : 3);
        Time.sleep(before == Before.A_QUIET_SECOND ? 1 : 0);
        broker.delayConfirms(late);

        sender.ofSize(burst[1]).burst(burst[0]);

        assertThat(sender.count(Kind.CONFIRMED))
            .as("%d of %d bytes after %s, %s s late", burst[0], burst[1], before, late)
            .isEqualTo(sender.sent);
        sender.instance.close();
      }
    }
  }
}
