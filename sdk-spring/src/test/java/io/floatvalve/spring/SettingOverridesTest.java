package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.MessageConsumer;
import io.floatvalve.Messaging;
import io.floatvalve.Publisher;
import io.floatvalve.spring.internal.properties.ConsumerProperties;
import io.floatvalve.spring.internal.properties.PublisherProperties;
import io.floatvalve.spring.internal.properties.RateProperties;
import io.floatvalve.test.InMemoryMessaging;
import java.io.IOException;
import java.net.ConnectException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.SystemEnvironmentPropertySource;

final class SettingOverridesTest {
  private final InMemoryMessaging messaging = InMemoryMessaging.create();
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(AutoConfigurations.of(FloatvalveAutoConfiguration.class))
          .withBean(Messaging.class, () -> messaging)
          .withUserConfiguration(Shop.class);

  @Configuration(proxyBeanMethods = false)
  static class Shop {
    final AtomicInteger attempts = new AtomicInteger();

    @FloatvalveListener(value = "shop.new_orders", deadLetter = "dead")
    void bill(String order) throws IOException {
      attempts.incrementAndGet();
      throw new IOException(order);
    }

    @Bean
    MessageConsumer audit(Messaging messaging) {
      return messaging
          .consumer("log", Codec.text())
          .name("audit")
          .deadLetter("dead")
          .maxAttempts(7)
          .start(delivery -> bill(delivery.value()));
    }

    @Bean
    @Lazy
    Publisher<String> invoices(Messaging messaging) {
      return messaging.publisher("invoices", Codec.text()).open();
    }
  }

  private void assertAttempts(
      ApplicationContextRunner runner, String queue, int attempts, String dead) {
    runner.run(
        context -> {
          Shop shop = context.getBean(Shop.class);
          messaging.publisher(queue, Codec.text()).open().publish("order");
          messaging.awaitIdle();
          assertThat(shop.attempts).hasValue(attempts);
          assertThat(messaging.messages(dead)).hasSize(1);
        });
  }

  @ParameterizedTest
  @CsvSource({
    ".shop.new_orders.max-attempts=2, shop.new_orders, 2, dead",
    "[shop.new_orders].maxAttempts=3, shop.new_orders, 3, dead",
    ".shop.new_orders.no-retry-on[0]=java.io.IOException, shop.new_orders, 1, dead",
    ".shop.new_orders.dead-letter=other, shop.new_orders, 5, other",
    ".audit.max-attempts=2, log, 2, dead"
  })
  void property_replacesTheSettingOfTheCode(
      String property, String queue, int attempts, String dead) {
    assertAttempts(
        application.withPropertyValues("floatvalve.consumers" + property), queue, attempts, dead);
  }

  @ParameterizedTest
  @ValueSource(strings = {"SHOP_NEWORDERS_MAXATTEMPTS", "SHOP_NEW_ORDERS_MAX_ATTEMPTS"})
  void environmentVariable_isUsed(String name) {
    var variables =
        new SystemEnvironmentPropertySource(
            "test-systemEnvironment", Map.of("FLOATVALVE_CONSUMERS_" + name, "2"));
    assertAttempts(
        application.withInitializer(
            context -> context.getEnvironment().getPropertySources().addFirst(variables)),
        "shop.new_orders",
        2,
        "dead");
  }

  @Test
  void deadLetterExchange_isAQueueInMemory() {
    assertAttempts(
        application.withPropertyValues(
            "floatvalve.consumers.audit.dead-letter-exchange=dlx",
            "floatvalve.consumers.audit.dead-letter-routing-key="),
        "log",
        7,
        "dlx");
  }

  /** Fails once for each message, which is its only attempt. */
  static class Unreliable {
    private final Set<String> seen = ConcurrentHashMap.newKeySet();

    @FloatvalveListener(value = "calls", deadLetter = "dead")
    void call(String service) throws Exception {
      if (seen.add(service)) {
        throw service.equals("database") ? new SQLException("", "08001") : new ConnectException();
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "database, , database, 0",
    "database, , network, 1",
    "network, , database, 1",
    "'database,network', , database, 0",
    "'database,network', , network, 0",
    "database, java.net.ConnectException, network, 0"
  })
  void selectedOutage_usesNoAttempt(String outages, String backOffOn, String failing, int dead) {
    application
        .withBean(Unreliable.class)
        .withPropertyValues(
            "floatvalve.consumers.calls.max-attempts=1",
            "floatvalve.consumers.calls.outages=" + outages,
            "floatvalve.consumers.calls.back-off-on=" + (backOffOn == null ? "" : backOffOn))
        .run(
            context -> {
              messaging.publisher("calls", Codec.text()).open().publish(failing);
              messaging.awaitIdle();
              assertThat(messaging.messages("calls")).isEmpty();
              assertThat(messaging.messages("dead")).hasSize(dead);
            });
  }

  static class AlwaysDown {
    @FloatvalveListener(value = "calls", deadLetter = "dead")
    void call(String service) throws ConnectException {
      throw new ConnectException();
    }

    @FloatvalveListener("without-outages")
    void other(String text) {}
  }

  /** A default does not apply to the listener that waits out no outages, or it could not start. */
  @ParameterizedTest
  @ValueSource(strings = {"consumers.calls", "defaults.consumer"})
  void maxOutage_endsTheWaitOfAMessage(String prefix) {
    application
        .withBean(AlwaysDown.class)
        .withPropertyValues(
            "floatvalve.consumers.calls.outages=network", "floatvalve." + prefix + ".max-outage=2h")
        .run(
            context -> {
              messaging.publisher("calls", Codec.text()).open().publish("slow");
              messaging.awaitIdle();
              assertThat(messaging.messages("dead")).isEmpty();

              messaging.skipMaxOutage();
              messaging.awaitIdle();
              assertThat(messaging.messages("dead")).hasSize(1);
            });
  }

  @Test
  void orderedListener_takesMaxOutageFromTheDefaults() {
    application
        .withBean(AlwaysDown.class)
        .withPropertyValues(
            "floatvalve.consumers.calls.outages=network",
            "floatvalve.consumers.calls.ordered=true",
            "floatvalve.defaults.consumer.max-outage=2h")
        .run(context -> assertThat(context).hasNotFailed());
  }

  @Test
  void orderedListenerWithoutMaxOutage_failsTheStart_andNamesTheProperty() {
    application
        .withBean(AlwaysDown.class)
        .withPropertyValues(
            "floatvalve.consumers.calls.outages=network", "floatvalve.consumers.calls.ordered=true")
        .run(
            context ->
                assertThat(context.getStartupFailure())
                    .hasStackTraceContaining("Set floatvalve.consumers.calls.max-outage or"));
  }

  static class Hanging {
    @FloatvalveListener(value = "calls", deadLetter = "dead")
    void call(String service) throws InterruptedException {
      new CountDownLatch(1).await();
    }
  }

  @Test
  void handlerTimeout_endsAListenerThatHangs() {
    application
        .withBean(Hanging.class)
        .withPropertyValues(
            "floatvalve.consumers.calls.max-attempts=1",
            "floatvalve.consumers.calls.handler-timeout=100ms")
        .run(
            context -> {
              messaging.publisher("calls", Codec.text()).open().publish("slow");
              messaging.awaitIdle();
              assertThat(messaging.messages("dead")).hasSize(1);
            });
  }

  @Test
  void unusedProperties_canBeAllowed() {
    assertAttempts(
        application.withPropertyValues(
            "floatvalve.consumers.later.max-attempts=1",
            "floatvalve.fail-on-unused-properties=false"),
        "log",
        7,
        "dead");
  }

  @ParameterizedTest
  @ValueSource(
      classes = {ConsumerProperties.class, PublisherProperties.class, RateProperties.class})
  void eachSetting_hasADescriptionForIdes(Class<?> type) throws IOException {
    String source =
        Files.readString(Path.of("src/main/java", type.getName().replace('.', '/') + ".java"));

    assertThat(type.getRecordComponents())
        .allSatisfy(each -> assertThat(source).contains("@param " + each.getName() + " "));
  }

  @Test
  void typeId_isWrittenByThePublisher() {
    application
        .withPropertyValues("floatvalve.publishers.invoices.type-id=invoice")
        .run(
            context -> {
              context.getBean(Shop.class).invoices(messaging).publish("1");
              assertThat(messaging.messages("invoices").get(0).headers())
                  .containsEntry("__TypeId__", "invoice");
            });
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "consumers.adit.concurrency=2 | consumers.adit.concurrency | [audit, shop.new_orders]",
        "consumers.audit.concurency=2 | consumers.audit.concurency | no effect",
        "publishers.invoice.timeout=2s | publishers.invoice.timeout | [invoices]",
        "consumers.audit.concurrency=many | audit | Failed to bind",
        "consumers.audit.concurrency=0 | consumers.audit | concurrency must",
        "consumers.audit.prefetch=0 | consumers.audit | prefetch must",
        "consumers.audit.retry-delays=1s,2d | consumers.audit | retryDelays must",
        "consumers.audit.retry-delays=10s,2s | consumers.audit | 2 s follows 10 s",
        "consumers.audit.back-off-on=java.lang.String | consumers.audit | classes of exceptions",
        "consumers.audit.outages=network,db | consumers.audit | network or both, not 'db'",
        "consumers.audit.dead-letter-routing-key=x | consumers.audit | dead-letter-exchange",
        "consumers.audit.rate-limit.messages=100 | consumers.audit | rate-limit.per together",
        "consumers.audit.rate-limit.per=1m | consumers.audit | rate-limit.per together",
        "publishers.invoices.timeout=2d | publishers.invoices | timeout must",
        "publishers.invoices.rate-limit.messages-per-second=0 | publishers.invoices | is wrong"
      })
  void wrongProperty_isReportedAtTheStart(String property, String name, String problem) {
    application
        .withPropertyValues("floatvalve." + property)
        .run(context -> assertThat(context).getFailure().hasMessageContainingAll(name, problem));
  }
}
