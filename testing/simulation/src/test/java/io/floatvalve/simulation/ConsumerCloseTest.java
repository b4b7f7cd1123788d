package io.floatvalve.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.floatvalve.Message;
import io.floatvalve.MessageConsumer;
import io.floatvalve.internal.MessagingSettings;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How long the {@code close()} of a single consumer waits for a call of a minute. */
final class ConsumerCloseTest {
  @RegisterExtension final SimulatedTime time = new SimulatedTime();

  @ParameterizedTest
  @CsvSource({"120, 60, 0", "5, 5, 1", "9223372036854775807, 60, 0"})
  void close_followsTheCloseTimeout(long timeout, double seconds, int unacknowledged) {
    var settings = MessagingSettings.DEFAULTS.withCloseTimeout(Duration.ofSeconds(timeout));

    assertThat(secondsToClose(settings)).isCloseTo(seconds, within(1.5));
    assertThat(time.broker.messages("q")).hasSize(unacknowledged);
    Time.sleep(60);
  }

  @Test
  void withoutACloseTimeout_closeWaits25Seconds() {
    assertThat(secondsToClose(MessagingSettings.DEFAULTS)).isCloseTo(25, within(1.5));
  }

  private double secondsToClose(MessagingSettings settings) {
    time.broker.store("q", Message.of(new byte[1]));
    MessageConsumer consumer =
        time.broker.connect(settings).consumer("q").start(delivery -> Time.sleep(60));
    Time.sleep(0.5);
    double start = Time.now();
    consumer.close();
    return Time.now() - start;
  }
}
