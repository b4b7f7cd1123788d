package io.floatvalve.pulsar;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class WrongAddressTest {
  @Test
  @NeedsPulsar
  void webPort_isNamedAsTheCause(PulsarNode node) {
    String address = node.adminUrl().replace("http://", "pulsar://");
    try (var messaging = PulsarMessaging.create(address)) {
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
    assertThatThrownBy(() -> PulsarMessaging.create(address))
        .hasMessageContaining("has no scheme")
        .hasMessageNotContaining("s3cret")
        .hasNoCause();
  }
}
