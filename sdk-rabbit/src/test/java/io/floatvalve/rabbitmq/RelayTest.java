package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Publisher;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.util.Map;
import org.junit.jupiter.api.Test;

@NeedsRabbit
final class RelayTest {
  @Test
  void relayToAFullQueue_losesNothing() throws Exception {
    RabbitNode node = RabbitNode.shared();
    try (ConsumerFixture fixture = new ConsumerFixture(node);
        RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      String source = fixture.queue("classic");
      String dead = fixture.queue("classic");
      String target =
          fixture.queue("classic", Map.of("x-max-length", 10, "x-overflow", "reject-publish"));
      fixture.publish(source, 0, 100);
      Publisher<byte[]> out = messaging.publisher(target).open();

      messaging
          .consumer(source)
          .deadLetter(dead)
          .maxAttempts(1)
          .startNonBlocking(delivery -> out.publishAsync(delivery.value()));

      eventually()
          .until(
              () ->
                  Readings.count(messaging, "consumer.messages", "acknowledged")
                          + Readings.count(messaging, "consumer.messages", "dead_lettered")
                      == 100);
      eventually().untilAsserted(() -> assertThat(fixture.ready(target)).isEqualTo(10));
      eventually().untilAsserted(() -> assertThat(fixture.ready(dead)).isEqualTo(90));
    }
  }
}
