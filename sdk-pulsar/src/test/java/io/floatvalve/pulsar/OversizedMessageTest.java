package io.floatvalve.pulsar;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@NeedsPulsar
final class OversizedMessageTest {
  @ParameterizedTest
  @ValueSource(strings = {"headers", "key", "other properties"})
  void outcome_namesThePartThatIsTooLarge(String part, PulsarNode node) {
    String large = "x".repeat(6_000_000);
    Message.Builder message = Message.builder(new byte[20]);
    switch (part) {
      case "headers" -> message.header("trace", large);
      case "key" -> message.key(large);
      default -> message.correlationId(large);
    }
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      var publisher = messaging.publisher(BrokerFixture.newTopic(node, "oversized")).open();

      NotSent outcome = (NotSent) publisher.publishAsync(message.build()).join();

      assertThat(outcome.reason()).isEqualTo(Reason.TOO_LARGE);
      assertThat(outcome.detail())
          .contains("the payload has 20 bytes, the " + part + " about 600000")
          .doesNotContain("xxx");
    }
  }
}
