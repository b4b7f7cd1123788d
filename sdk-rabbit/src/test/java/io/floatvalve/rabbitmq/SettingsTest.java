package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.floatvalve.rabbitmq.internal.connection.ClientFactory;
import io.floatvalve.rabbitmq.internal.connection.Credentials;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;

class SettingsTest {
  private final MessagingBuilder settings = Brokers.builder("amqp://localhost");

  @Test
  void defaults_areTheDocumentedOnes() {
    var defaults = settings.connectionSettings();
    var factory = new ClientFactory(defaults, defaults.credentials(), defaults.endpoints().get(0));

    assertThat(factory.getVirtualHost()).isEqualTo("/");
    assertThat(defaults.credentials()).isEqualTo(new Credentials("guest", "guest"));
    assertThat(factory.getConnectionTimeout()).isEqualTo(5_000);
    assertThat(factory.getRequestedHeartbeat()).isEqualTo(15);
    assertThat(factory.getChannelRpcTimeout()).isEqualTo(10_000);
    assertThat(defaults.connectionName()).isEqualTo("floatvalve");
  }

  @Test
  void exceptionForInvalidValue_containsTheRangeAndTheValue() {
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> Brokers.builder("amqp://localhost/" + "v".repeat(256)).connectionSettings())
        .withMessageStartingWith("virtualHost must be at most 255 bytes in UTF-8, has 256");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> settings.name("c".repeat(256)).connectionSettings())
        .withMessageStartingWith("connectionName must be at most 255 bytes in UTF-8, has 256");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> settings.credentials("ü".repeat(128), "p").connectionSettings())
        .withMessage("username must be at most 255 bytes in UTF-8, has 256");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> settings.credentials("u", "p".repeat(7_001)).connectionSettings())
        .withMessage("password must be at most 7000 bytes in UTF-8, has 7001");
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> Brokers.builder("amqp://" + "u".repeat(256) + "@localhost").connectionSettings())
        .withMessage("username must be at most 255 bytes in UTF-8, has 256");
  }

  @Test
  void sslContextWithoutTls_isRefused() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> settings.sslContext(SSLContext.getDefault()).connectionSettings())
        .withMessageContaining("amqps://");
  }

  @Test
  void exceptionForContradictoryAddresses_containsNoPassword() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> Brokers.builder("amqp://a/one", "amqp://b/two").connectionSettings())
        .withMessageContaining("'one' and 'two'");
    assertThatIllegalArgumentException()
        .isThrownBy(
            () -> Brokers.builder("amqp://u:s3cret1@a", "amqp://u:s3cret2@b").connectionSettings())
        .satisfies(e -> assertThat(e.getMessage()).doesNotContain("s3cret"));
  }

  @Test
  void credentialsInOneAddress_applyToAll() {
    var several = Brokers.builder("amqp://a", "amqp://u:p@b/vh", "amqp://c").connectionSettings();

    assertThat(several.credentials()).isEqualTo(new Credentials("u", "p"));
    assertThat(several.virtualHost()).isEqualTo("vh");
    assertThat(several.hosts()).isEqualTo("a:5672, b:5672, c:5672");
  }

  @Test
  void password_isNotPrinted() {
    var secret = Brokers.builder("amqp://user:s3cret@localhost").connectionSettings();

    assertThat(secret.toString()).doesNotContain("s3cret");
    assertThat(secret.credentials().toString()).doesNotContain("s3cret");
  }
}
