package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.impl.CredentialsProvider;
import io.floatvalve.MessagingException;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;

/** A builder that starts from the {@code ConnectionFactory} of an application. */
@NeedsRabbit
final class GivenFactoryTest {
  private static final Duration LIMIT = Duration.ofSeconds(40);
  private static final TestAuthority AUTHORITY = TestAuthority.named("ours");
  private static final SSLContext TRUSTING = AUTHORITY.context(null);

  private final RabbitNode node = RabbitNode.shared();
  private final ConnectionFactory factory = new ConnectionFactory();

  GivenFactoryTest() throws Exception {
    factory.setUri(node.uri());
  }

  private static void connect(RabbitMessaging.Builder builder) {
    try (var messaging = builder.build()) {
      messaging.requireConnection(LIMIT);
    }
  }

  private static void assertRefused(RabbitMessaging.Builder builder, String reason) {
    assertThatThrownBy(() -> connect(builder))
        .isInstanceOf(MessagingException.class)
        .hasMessageContaining(reason)
        .hasMessageNotContaining("secret");
  }

  @Test
  void settings_reachTheBroker_andTheFactoryIsNotChanged() throws Exception {
    factory.setRequestedChannelMax(77);
    factory.getClientProperties().put("team", "billing");
    ConnectionFactory before = factory.clone();
    Map<String, Object> properties = Map.copyOf(factory.getClientProperties());
    String queue = ConsumerFixture.newName("given");

    try (var messaging = RabbitMessaging.builder(factory).build()) {
      messaging.declare(RabbitQueue.classic(queue));
      messaging.publisher(queue).open().publish(new byte[] {'m'});
      var connection = messaging.withChannel(channel -> channel.getConnection());
      assertThat(connection.getChannelMax()).isEqualTo(77);
      assertThat(connection.getClientProperties()).containsEntry("team", "billing");
      assertThat(connection.getHeartbeat()).as("Floatvalve's default").isEqualTo(15);
    }

    assertThat(new PlainClient(node).stored(queue)).containsExactly("m");
    assertThat(factory)
        .usingRecursiveComparison()
        .usingOverriddenEquals()
        .comparingOnlyFields(
            "socketFactory", "socketConf", "automaticRecovery", "requestedHeartbeat")
        .isEqualTo(before);
    assertThat(factory.getClientProperties()).isEqualTo(properties);
  }

  @Test
  void userIdFromUsername_marksOwnMessages_butNotTheDeadLettersOfOthers() throws Exception {
    factory.setUserIdFromUsername(true);
    try (var fixture = new ConsumerFixture(node, RabbitMessaging.builder(factory))) {
      String own = fixture.queue("classic");
      String foreign = fixture.queue("classic");
      String dead = fixture.queue("classic");
      fixture.publish(foreign, 0, 1);

      fixture.messaging.publisher(own).open().publish(new byte[1]);
      fixture.messaging.consumer(foreign).deadLetter(dead).start(each -> each.deadLetter("bad"));

      eventually().until(() -> fixture.ready(dead) == 1);
      assertThat(fixture.receiveAll(own).get(0).getProps().getUserId())
          .isEqualTo(factory.getUsername());
      assertThat(fixture.receiveAll(dead).get(0).getProps().getUserId()).isNull();
    }
  }

  @Test
  void laterChangeOfTheFactory_hasNoEffect() {
    var builder = RabbitMessaging.builder(factory);
    factory.setVirtualHost("missing");

    connect(builder);
    assertRefused(RabbitMessaging.builder(factory), "missing");
  }

  @Test
  void credentials_applyUnlessTheBuilderReplacesThem() {
    String password = factory.getPassword();
    factory.setPassword("secret");

    assertRefused(RabbitMessaging.builder(factory), "user '" + factory.getUsername() + "'");
    connect(RabbitMessaging.builder(factory).password(() -> password));
  }

  @Test
  void provider_renewsTheSecretOfAnOpenConnection() throws Exception {
    String user = factory.getUsername();
    String password = factory.getPassword();
    var refreshed = new CountDownLatch(1);
    factory.setCredentialsProvider(
        new CredentialsProvider() {
          @Override
          public String getUsername() {
            return user;
          }

          @Override
          public String getPassword() {
            return password;
          }

          @Override
          public Duration getTimeBeforeExpiration() {
            return refreshed.getCount() == 0 ? Duration.ofHours(1) : Duration.ofSeconds(1);
          }

          @Override
          public void refresh() {
            refreshed.countDown();
          }
        });

    try (var messaging = RabbitMessaging.builder(factory).build()) {
      messaging.requireConnection(LIMIT);
      assertThat(refreshed.await(LIMIT.toSeconds(), TimeUnit.SECONDS)).isTrue();
    }
    assertRefused(RabbitMessaging.builder(factory).credentials("nobody", "secret"), "nobody");
  }

  private TlsProxy connectThroughTls(String hostInCertificate) {
    TlsProxy proxy = TlsProxy.open(AUTHORITY.context(AUTHORITY.issue(hostInCertificate)), false);
    proxy.setBrokerAddress(node.host(), node.port());
    factory.setHost("localhost");
    factory.setPort(proxy.port());
    return proxy;
  }

  @Test
  void tls_isUsed_alsoWithAnotherAddress() {
    factory.useSslProtocol(TRUSTING);
    try (TlsProxy proxy = connectThroughTls("localhost")) {
      connect(RabbitMessaging.builder(factory));
      assertThat(proxy.clientsThatSentData()).isPositive();
    }
    assertRefused(RabbitMessaging.builder(factory).uri(node.uri()), "TLS");
  }

  @Test
  void tlsWithoutVerification_stillChecksTheHostName() throws Exception {
    factory.useTlsWithNoVerification();
    try (TlsProxy proxy = connectThroughTls("elsewhere.test")) {
      assertRefused(RabbitMessaging.builder(factory), "is for another host");
      assertThat(proxy.clientsThatSentData()).isZero();
    }
  }

  @Test
  void tlsContextThatCannotBeRead_mustBePassedAgain() {
    factory.setSslContextFactory(name -> TRUSTING);
    try (TlsProxy proxy = connectThroughTls("localhost")) {
      assertThatThrownBy(RabbitMessaging.builder(factory)::build)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("sslContext");
      assertThat(proxy.clientsThatSentData()).isZero();

      connect(RabbitMessaging.builder(factory).sslContext(TRUSTING));
    }
  }
}
