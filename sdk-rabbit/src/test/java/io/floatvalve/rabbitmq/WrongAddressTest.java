package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class WrongAddressTest {
  @Test
  @NeedsRabbit(ownProcess = true)
  void webPort_isNamedAsTheCause() {
    try (RabbitNode node = RabbitNode.startManaged();
        var messaging =
            RabbitMessaging.create(
                node.managementUrl().replaceFirst("http://(.*@)?", "amqp://user:s3cret@"))) {
      messaging.publisher("orders").open();

      eventually()
          .untilAsserted(
              () ->
                  assertThat(messaging.explain())
                      .contains("this port answers HTTP")
                      .doesNotContain("s3cret"));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"localhost:1", "user:s3cret@localhost:1", "user:s3cret"})
  void missingScheme_isNamedAsTheCause_withoutThePassword(String address) {
    assertThatThrownBy(() -> RabbitMessaging.create(address))
        .hasMessageContaining("has no scheme")
        .hasMessageNotContaining("s3cret")
        .hasNoCause();
  }
}
