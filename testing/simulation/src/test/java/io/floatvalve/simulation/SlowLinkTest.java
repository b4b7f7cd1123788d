package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health.Finding;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.simulation.broker.SimulatedBroker.Style;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A link that carries 100 messages a second limits a publisher as a quota does. */
final class SlowLinkTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  /** The advice is 90 % of the link's speed. */
  @ParameterizedTest
  @CsvSource({"RABBITMQ, 24", "PULSAR, 12"})
  void loop_slowsDown_andTheFindingNamesTheRate(Style style, int seconds) {
    Sender sender = new Sender(time.broker.style(style)).ofSize(10_000);
    sender.instance.network.setSpeed(1_000_000);

    sender.loop(seconds);

    assertThat(sender.sent - sender.outcomes.get(Kind.CONFIRMED)).isLessThan(1_000);
    assertThat(sender.instance.health().findings())
        .singleElement()
        .returns("publishing-throttled", Finding::code)
        .extracting(Finding::advice, InstanceOfAssertFactories.STRING)
        .containsPattern("RateLimit.bytesPerSecond\\((89|90)\\d{4}\\)");
    assertThat(sender.count(Kind.CONFIRMED)).isEqualTo(sender.sent);
  }
}
