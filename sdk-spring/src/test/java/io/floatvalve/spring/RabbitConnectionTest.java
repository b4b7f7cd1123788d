package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
import io.floatvalve.MessagingException;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

@NeedsRabbit
final class RabbitConnectionTest {
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class));

  @ParameterizedTest
  @ValueSource(
      strings = {
        "floatvalve.uri=AMQP://app@NODE/other floatvalve.password=p%w floatvalve.virtual-host=a/b",
        "spring.rabbitmq.host=HOST spring.rabbitmq.port=PORT spring.rabbitmq.username=app spring.rabbitmq.password=p%w spring.rabbitmq.virtual-host=a/b",
        "spring.rabbitmq.addresses=amqp://app:p%w@NODE/a/b,NODE spring.rabbitmq.username=other",
        "spring.rabbitmq.addresses[0]=app:other@NODE/a/b floatvalve.password=p%w",
        "floatvalve.uri=amqp://app:p%25w@NODE/a%2Fb spring.rabbitmq.username=other"
      })
  void userAndVirtualHost_reachTheClient(String properties, RabbitNode broker) {
    String resolved =
        properties
            .replace("NODE", "HOST:PORT")
            .replace("HOST", broker.host())
            .replace("PORT", "" + broker.port());
    application
        .withPropertyValues(resolved.split(" "))
        .run(
            context -> {
              var client = new AtomicReference<ConnectionFactory>();
              try (var messaging =
                  context
                      .getBean(RabbitMessaging.Builder.class)
                      .connectionFactory(client::set)
                      .build()) {
                assertThatThrownBy(() -> messaging.readyMessages("q"))
                    .isInstanceOf(MessagingException.class);
              }
              ConnectionFactory used = client.get();
              assertThat(List.of(used.getUsername(), used.getPassword(), used.getVirtualHost()))
                  .containsExactly("app", "p%w", "a/b");
              assertThat(used.getPort()).isEqualTo(broker.port());
            });
  }

  @ParameterizedTest
  @ValueSource(strings = {"pw", "p/w"})
  void atSignInTheVirtualHostOfSpringBoot_doesNotBeginTheHost(String password, RabbitNode broker) {
    String node = broker.host() + ":" + broker.port();
    application
        .withPropertyValues("spring.rabbitmq.addresses=app:%s@%s/me@%2$s".formatted(password, node))
        .run(
            context -> {
              var messaging = (BrokerMessaging) context.getBean(RabbitMessaging.class);
              assertThat(messaging.connectsTo(broker.host(), broker.port(), "me@" + node)).isTrue();
            });
  }

  @Test
  void connectionTimeout_reachesTheClientInMilliseconds(RabbitNode broker) {
    application
        .withPropertyValues(
            "spring.rabbitmq.port=" + broker.port(), "spring.rabbitmq.connection-timeout=47s")
        .run(
            context -> {
              var client = new AtomicReference<ConnectionFactory>();
              var builder = context.getBean(RabbitMessaging.Builder.class);
              try (var messaging = builder.connectionFactory(client::set).build()) {
                messaging.declare("with-timeout");
              }
              assertThat(client.get().getConnectionTimeout()).isEqualTo(47_000);
            });
  }

  /** Java reads PKCS12 with both default types, but JCEKS only if the type is set. */
  @ParameterizedTest
  @CsvSource({"PKCS12, ''", "JCEKS, JCEKS"})
  void keyStoreAndTrustStore_areUsed(
      String type, String property, RabbitNode broker, @TempDir Path folder) throws Exception {
    TestAuthority authority = TestAuthority.named("shop");
    var server = authority.issue("localhost");
    var client = authority.issue("client");
    KeyStore store = KeyStore.getInstance(type);
    store.load(null, null);
    store.setCertificateEntry("server", server.certificate());
    store.setKeyEntry(
        "client", client.key(), "secret".toCharArray(), new Certificate[] {client.certificate()});
    Path file = folder.resolve("store");
    try (var out = Files.newOutputStream(file)) {
      store.store(out, "secret".toCharArray());
    }
    try (TlsProxy tls = TlsProxy.open(authority.context(server), true)) {
      tls.setBrokerAddress(broker.host(), broker.port());
      application
          .withPropertyValues(
              "spring.rabbitmq.port=" + tls.port(),
              "spring.rabbitmq.ssl.enabled=true",
              "spring.rabbitmq.ssl.key-store=" + file.toUri(),
              "spring.rabbitmq.ssl.key-store-type=" + property,
              "spring.rabbitmq.ssl.trust-store-type=" + property,
              "spring.rabbitmq.ssl.key-store-password=secret",
              "spring.rabbitmq.ssl.trust-store=" + file.toUri(),
              "spring.rabbitmq.ssl.trust-store-password=secret")
          .run(
              context -> {
                var messaging = context.getBean(RabbitMessaging.class);
                messaging.declare("over-tls");
                messaging.publisher("over-tls", Codec.text()).open().publish("order");
                assertThat(tls.clientsThatSentData()).isPositive();
              });
    }
  }

  @ParameterizedTest
  @CsvSource({
    "spring.rabbitmq.ssl.verify-hostname=false, verify-hostname is false",
    "spring.pulsar.client.service-url=pulsar://localhost:${spring.rabbitmq.port}, floatvalve.uri is not set"
  })
  void unusableSettings_areRejected(String property, String problem, RabbitNode broker) {
    application
        .withBean(MessagingUser.class)
        .withPropertyValues(
            "spring.rabbitmq.port=" + broker.port(), "spring.rabbitmq.ssl.enabled=true", property)
        .run(context -> assertThat(context).getFailure().rootCause().hasMessageContaining(problem));
  }

  static final class TwoQueues {
    @FloatvalveListener("scans,faxes")
    void handle(String text) {}
  }

  @Test
  void listenerWithAListOfQueues_isReportedOnce(RabbitNode broker) {
    try (CapturedLog log = CapturedLog.start()) {
      application
          .withPropertyValues("floatvalve.uri=" + broker.uri())
          .withBean(TwoQueues.class)
          .run(
              context ->
                  assertThat(log.text()).containsOnlyOnce("queue 'scans,faxes' contains a comma"));
    }
  }
}
