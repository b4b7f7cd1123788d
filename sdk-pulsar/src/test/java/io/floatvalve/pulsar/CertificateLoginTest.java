package io.floatvalve.pulsar;

import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.MessagingException;
import io.floatvalve.testkit.CertificateLogin;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import io.floatvalve.testkit.TestAuthority;
import java.nio.file.Path;
import java.time.Duration;
import org.apache.pulsar.client.api.AuthenticationFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The broker takes the role of a client from its certificate. */
@NeedsPulsar(ownProcess = true)
final class CertificateLoginTest {
  private final TestAuthority authority = TestAuthority.named("shop");

  @TempDir Path folder;

  private PulsarMessaging connect(PulsarNode node, String role) {
    authority.write(authority.issue(role), folder, role);
    Path files = folder.resolve(role);
    var login = AuthenticationFactory.TLS(files + "-certificate.pem", files + "-key.pem");
    return watch(
        BrokerFixture.builder(node.tlsServiceUrl())
            .client(
                client ->
                    client.tlsTrustCertsFilePath(files + "-authority.pem").authentication(login))
            .build());
  }

  @Test
  void certificateOfARole_logsInToPublishConsumeAndRetry() throws Exception {
    try (PulsarNode node = CertificateLogin.startPulsar(authority);
        var root = connect(node, PulsarTokens.ROOT);
        var stranger = connect(node, "stranger")) {
      var orders = BrokerFixture.from(root, "orders").pull();
      root.publisher("orders").open().publish(new byte[] {42});
      orders.poll(BrokerFixture.TIMEOUT).retryAfter(Duration.ofMillis(1));

      assertThat(orders.poll(BrokerFixture.TIMEOUT).value()).containsExactly(42);
      assertThatThrownBy(() -> stranger.publisher("orders").open())
          .isInstanceOf(MessagingException.class)
          .hasMessageContaining("not authorized");
    }
  }
}
