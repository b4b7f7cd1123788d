package shop;

import static io.floatvalve.testkit.Eventually.eventually;

import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTokens;
import io.floatvalve.testkit.TestAuthority;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pulsar.client.api.Schema;
import org.apache.pulsar.common.schema.SchemaType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.pulsar.annotation.PulsarListener;
import org.springframework.pulsar.core.PulsarClientBuilderCustomizer;
import org.springframework.pulsar.core.PulsarTemplate;
import tools.jackson.databind.json.JsonMapper;

@NeedsPulsar
final class BesideSpringPulsarTest {
  @EnableAutoConfiguration
  static class Unchanged {
    final List<Order> billed = new CopyOnWriteArrayList<>();

    @Bean
    static PulsarClientBuilderCustomizer certificates(@Value("${certificates}") String folder) {
      return client ->
          client
              .tlsTrustCertsFilePath(folder + "/client-authority.pem")
              .tlsCertificateFilePath(folder + "/client-certificate.pem")
              .tlsKeyFilePath(folder + "/client-key.pem");
    }

    @PulsarListener(topics = "billed", subscriptionName = "archive", schemaType = SchemaType.JSON)
    void store(Order order) {
      billed.add(order);
    }
  }

  @Import(Unchanged.class)
  static class Billing {
    private final Publisher<Order> billed;
    final List<Order> audited = new CopyOnWriteArrayList<>();

    Billing(PulsarMessaging messaging) {
      billed = messaging.publisher("billed", Schema.JSON(Order.class)).open();
    }

    /** Pulsar's JSON schema ignores the snake case of the application. */
    @Bean
    static JsonCodecs json() {
      return JsonCodecs.using(new JsonMapper());
    }

    @FloatvalveListener(value = "orders", subscription = "billing")
    void bill(Order order) {
      billed.publish(order);
    }

    @FloatvalveListener(topicPattern = "bill.*", subscription = "audit")
    void audit(Order order) {
      audited.add(order);
    }
  }

  @Test
  void brokerWithTlsAndTokens_passesMessagesInBothDirections(@TempDir Path folder) {
    TestAuthority authority = TestAuthority.named("shop");
    authority.write(authority.issue("client"), folder, "client");
    try (PulsarNode broker =
        PulsarNode.startWithTls(authority, List.of(), PulsarTokens.settings())) {
      String[] properties = {
        "certificates=" + folder,
        "spring.pulsar.client.service-url=" + broker.tlsServiceUrl(),
        "spring.pulsar.admin.service-url=" + broker.adminUrl(),
        "spring.pulsar.function.enabled=false",
        "spring.pulsar.client.authentication.plugin-class-name=org.apache.pulsar.client.impl.auth.AuthenticationToken",
        "spring.pulsar.client.authentication.param.token="
            + PulsarTokens.issue(PulsarTokens.ROOT, Duration.ofHours(1)),
        "spring.pulsar.consumer.subscription.initial-position=earliest"
      };
      try (var service = Applications.start(Billing.class, properties)) {
        order(service, "Zoë");
        awaitBilled(service, "Zoë");
        service.getBean(Messaging.class).close();
        order(service, "Ada");
      }
      try (var service = Applications.start(Billing.class, properties)) {
        awaitBilled(service, "Ada");
        eventually().until(() -> service.getBean(Billing.class).audited.contains(new Order("Ada")));
      }
    }
  }

  @SuppressWarnings("unchecked")
  private static void order(BeanFactory service, String customer) {
    service
        .getBean(PulsarTemplate.class)
        .send("orders", new Order(customer), Schema.JSON(Order.class));
  }

  private static void awaitBilled(BeanFactory service, String customer) {
    eventually().until(() -> service.getBean(Unchanged.class).billed.contains(new Order(customer)));
  }
}
