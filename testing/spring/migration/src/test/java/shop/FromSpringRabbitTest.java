package shop;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.nio.file.Path;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.amqp.rabbit.core.RabbitTemplate;
import org.springframework.amqp.rabbit.listener.RabbitListenerEndpointRegistry;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.util.ReflectionTestUtils;
import shop.RabbitShop.After;
import shop.RabbitShop.Archive;
import shop.RabbitShop.Before;
import shop.RabbitShop.Invoice;
import shop.RabbitShop.WithConsumerBean;

@NeedsRabbit
final class FromSpringRabbitTest {
  private static final Order ORDER = new Order("Zoë");

  private final String orders = "orders-" + UUID.randomUUID();

  private ConfigurableApplicationContext start(Class<?> service, int port, String... more) {
    return Applications.start(
        service,
        Stream.concat(
                Stream.of("orders=" + orders, "spring.rabbitmq.port=" + port), Stream.of(more))
            .toArray(String[]::new));
  }

  private void order(BeanFactory service) {
    service.getBean(RabbitTemplate.class).convertAndSend(orders, ORDER);
  }

  private static void assertInvoice(BeanFactory service) {
    List<Invoice> invoices = service.getBean(Archive.class).invoices;
    eventually().until(() -> !invoices.isEmpty());
    assertThat(invoices).containsOnly(new Invoice("Zoë", true));
  }

  @Test
  void emptyBrokerWithTls_passesMessagesInBothDirections(RabbitNode broker, @TempDir Path folder) {
    TestAuthority authority = TestAuthority.named("shop");
    var server = authority.issue("localhost");
    authority.write(server, folder, "node");
    try (TlsProxy tls = TlsProxy.open(authority.context(server), false)) {
      tls.setBrokerAddress(broker.host(), broker.port());
      try (var service =
          start(
              After.class,
              tls.port(),
              "spring.rabbitmq.ssl.bundle=shop",
              "spring.ssl.bundle.pem.shop.truststore.certificate="
                  + folder.resolve("node-authority.pem").toUri())) {
        order(service);
        assertInvoice(service);
      }
    }
  }

  @Test
  void usedBroker_keepsItsQueuesAndMessages(RabbitNode broker) {
    try (var old =
        start(
            Before.class,
            broker.port(),
            "spring.autoconfigure.exclude=io.floatvalve.spring.FloatvalveAutoConfiguration")) {
      order(old);
      assertInvoice(old);
      old.getBean(RabbitListenerEndpointRegistry.class).stop();
      order(old);
    }
    try (var service = start(After.class, broker.port())) {
      assertInvoice(service);
    }
  }

  @Test
  void queueBeans_areDeclaredBeforeConsumerBeans(RabbitNode broker) {
    try (var service = start(WithConsumerBean.class, broker.port())) {
      order(service);
      eventually().until(() -> service.getBean(WithConsumerBean.class).received.contains(ORDER));
    }
  }

  /** No listener of spring-rabbit runs, so it has no reason to connect. */
  @Test
  void brokerThatStartsLater_getsTheQueueBeans(RabbitNode broker) throws Exception {
    try (FaultProxy proxy = FaultProxy.to(broker.host(), broker.port()).refuse();
        var service =
            start(
                After.class,
                proxy.port(),
                "spring.rabbitmq.listener.simple.auto-startup=false",
                "spring.jmx.enabled=true",
                "management.endpoints.jmx.exposure.include=health,floatvalve")) {
      eventually().until(() -> health(service).startsWith("DOWN"));
      proxy.accept();
      eventually().until(() -> health(service).startsWith("UP"));
      assertThat(service.containsBean("floatvalveEndpoint")).isTrue();

      service.getBean(RabbitListenerEndpointRegistry.class).start();
      order(service);
      assertInvoice(service);
    }
  }

  /** The types for health are in other packages in Spring Boot 3 and 4. */
  private static String health(BeanFactory service) {
    Object health =
        ReflectionTestUtils.invokeMethod(
            service.getBean("healthEndpoint"),
            "healthForPath",
            (Object) new String[] {"floatvalve"});
    return ReflectionTestUtils.<Object>invokeMethod(health, "getStatus").toString();
  }
}
