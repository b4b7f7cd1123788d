package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.util.UUID;
import org.junit.jupiter.api.Test;

/**
 * What {@code explain()} says if the management API refuses, redirects or has a private
 * certificate.
 */
@NeedsRabbit(ownProcess = true)
final class ManagementAccessTest {
  private static final TestAuthority AUTHORITY = TestAuthority.named("private");

  private static RabbitMessaging.Builder builder(RabbitNode node, AdminServer admin) {
    return RabbitMessaging.builder().uri(node.uri()).managementUri(admin.url());
  }

  private static void assertExplains(RabbitMessaging.Builder builder, String text) {
    String queue = "managed-" + UUID.randomUUID();
    try (Messaging messaging = watch(builder.build())) {
      messaging.declare(queue);
      messaging.consumer(queue).start(delivery -> {});
      awaitText(messaging, text);
    }
  }

  private static void awaitText(Messaging messaging, String text) {
    eventually()
        .untilAsserted(
            () ->
                assertThat(messaging.explain()).contains(text).doesNotContain("set managementUri"));
  }

  @Test
  void refusedPassword_isNamed_alsoForAnExchange(RabbitNode node) throws Exception {
    try (AdminServer admin = AdminServer.start();
        RabbitMessaging messaging = watch(builder(node, admin).build())) {
      admin.answer(401, "{}");
      assertExplains(builder(node, admin), "status 401");

      var unused = messaging.exchangePublisher("amq.fanout", "", Codec.bytes()).open();
      awaitText(messaging, "status 401");
    }
  }

  @Test
  void redirect_isNamed_andNotFollowed(RabbitNode node) throws Exception {
    try (AdminServer admin = AdminServer.start();
        AdminServer other = AdminServer.start()) {
      admin.redirectTo(other.url());

      assertExplains(builder(node, admin), "status 307, a redirect");
      assertThat(other.authorizations()).isEmpty();
    }
  }

  @Test
  void unknownAuthority_isNamed(RabbitNode node) throws Exception {
    try (AdminServer admin = AdminServer.startWithTls(AUTHORITY)) {
      assertExplains(builder(node, admin), "not signed by a trusted authority");
      assertThat(admin.authorizations()).isEmpty();
    }
  }

  @Test
  void sslContext_applies(RabbitNode node) throws Exception {
    try (AdminServer admin = AdminServer.startWithTls(AUTHORITY);
        TlsProxy tls = TlsProxy.open(AUTHORITY.context(AUTHORITY.issue("localhost")), false)) {
      admin.answer(200, "{\"messages\":4711,\"messages_unacknowledged\":0}");
      tls.setBrokerAddress(node.host(), node.port());
      String uri =
          node.uri()
              .replace("amqp:", "amqps:")
              .replace(node.host() + ":" + node.port(), "localhost:" + tls.port());

      assertExplains(
          builder(node, admin).uri(uri).sslContext(AUTHORITY.context(null)), "4711 messages");
    }
  }
}
