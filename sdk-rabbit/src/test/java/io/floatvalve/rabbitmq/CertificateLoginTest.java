package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.DefaultSaslConfig;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.CertificateLogin;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import org.junit.jupiter.api.Test;

/** The broker accepts no password, and takes the user's name from the client certificate. */
@NeedsRabbit(ownProcess = true)
final class CertificateLoginTest {
  private final TestAuthority authority = TestAuthority.named("shop");

  private RabbitMessaging connect(RabbitNode node, String user) {
    return watch(
        RabbitMessaging.builder()
            .uri("amqps://localhost:" + node.tlsPort())
            .sslContext(authority.context(authority.issue(user)))
            .connectionFactory(factory -> factory.setSaslConfig(DefaultSaslConfig.EXTERNAL))
            .build());
  }

  @Test
  void certificateOfAUser_logsInToPublishConsumeAndDeadLetter() throws Exception {
    try (RabbitNode node = CertificateLogin.startRabbit(authority, "billing")) {
      try (var billing = connect(node, "billing");
          var stranger = connect(node, "stranger")) {
        billing.declare("orders");
        billing.declare("dead");
        billing.publisher("orders").open().publish(new byte[] {42});
        billing
            .consumer("orders")
            .deadLetter("dead")
            .start(delivery -> delivery.deadLetter("invalid"));

        assertThat(next(billing.consumer("dead").pull()).value()).containsExactly(42);
        assertThatThrownBy(() -> stranger.requireConnection(ConsumerFixture.TIMEOUT))
            .isInstanceOf(MessagingException.class)
            .hasMessageContainingAll("ACCESS_REFUSED", "client certificate")
            .hasMessageNotContaining("guest");
      }
    }
  }
}
