package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Messaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.AdminServer;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;

/** The properties of the connection, as the broker and its admin API see them. */
final class ConnectionPropertiesTest {
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class));

  private static void awaitRequest(Messaging messaging, AdminServer admin, String authorization) {
    eventually()
        .untilAsserted(
            () -> {
              String explanation = messaging.explain(); // asks the admin API
              assertThat(admin.authorizations()).as(explanation).contains(authorization);
            });
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void user_logsInToItsVirtualHost_andToTheAdminUri(RabbitNode broker) throws IOException {
    broker.eval(
        """
        rabbit_vhost:add(<<"branch">>, <<"test">>),
        rabbit_auth_backend_internal:add_user(<<"clerk">>, <<"secret">>, <<"test">>),
        rabbit_auth_backend_internal:set_permissions(
          <<"clerk">>, <<"branch">>, <<".*">>, <<".*">>, <<".*">>, <<"test">>).
        """);
    try (AdminServer admin = AdminServer.start()) {
      application
          .withPropertyValues(
              "floatvalve.uri=" + broker.uri(),
              "floatvalve.username=clerk",
              "floatvalve.password=secret",
              "floatvalve.virtual-host=branch",
              "floatvalve.admin-uri=" + admin.url())
          .run(
              context -> {
                Messaging messaging = watch(context.getBean(Messaging.class));
                messaging.declare("orders");
                messaging.publisher("orders").open().publish(new byte[1]);

                awaitRequest(messaging, admin, "Basic Y2xlcms6c2VjcmV0"); // clerk:secret
              });
    }
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void heartbeatOfSpringBoot_isInSeconds(RabbitNode broker) {
    application
        .withPropertyValues(
            "spring.rabbitmq.addresses=" + broker.host() + ":" + broker.port(),
            "spring.rabbitmq.requested-heartbeat=47")
        .run(
            context -> {
              int negotiated =
                  context
                      .getBean(RabbitMessaging.class)
                      .withChannel(c -> c.getConnection().getHeartbeat());

              assertThat(negotiated).isEqualTo(47);
            });
  }

  @Test
  @NeedsPulsar
  void subscriptionTokenAndAdminUri_areUsedOnPulsar(PulsarNode broker) throws IOException {
    String topic = "orders-" + UUID.randomUUID();
    try (AdminServer admin = AdminServer.start()) {
      application
          .withPropertyValues(
              "floatvalve.uri=" + broker.serviceUrl(),
              "floatvalve.token=secret",
              "floatvalve.admin-uri=" + admin.url(),
              "floatvalve.close-timeout=100ms",
              "floatvalve.defaults.consumer.subscription=billing")
          .run(
              context -> {
                Messaging messaging = watch(context.getBean(Messaging.class));
                messaging.consumer(topic).start(delivery -> {});

                eventually()
                    .ignoreExceptions()
                    .until(() -> broker.rest().topicStats(topic).has("subscriptions", "billing"));
                awaitRequest(messaging, admin, "Bearer secret");
              });
    }
  }
}
