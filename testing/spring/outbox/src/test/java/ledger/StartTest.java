package ledger;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.jdbc.Outbox;
import io.floatvalve.jdbc.OutboxPublisher;
import io.floatvalve.spring.FloatvalveListener;
import io.floatvalve.test.InMemoryMessaging;
import io.floatvalve.testkit.FaultProxy;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

/** The set-ups that start, and the errors of those that do not. */
final class StartTest {
  private static final String NOT_EMBEDDED = "spring.datasource.url=jdbc:h2:";

  @TempDir Path folder;

  static class Plain {
    final Queue<String> handled = new ConcurrentLinkedQueue<>();

    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {
      handled.add(payment);
    }
  }

  static class InNewTransaction {
    @Transactional(propagation = Propagation.REQUIRES_NEW)
    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {}
  }

  static class OfJakarta {
    @jakarta.transaction.Transactional(jakarta.transaction.Transactional.TxType.NOT_SUPPORTED)
    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {}
  }

  @Transactional(readOnly = true)
  static class ReadOnlyClass {
    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {}
  }

  static class CommitsAtAnException {
    @Transactional(noRollbackFor = IllegalStateException.class)
    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {}
  }

  static class UnknownManager {
    @Transactional("typo")
    @FloatvalveListener(value = "payments", inbox = true)
    void book(String payment) {}
  }

  static Stream<Arguments> unsuitableListeners() {
    return Stream.of(
        arguments(InNewTransaction.class, "Remove propagation"),
        arguments(OfJakarta.class, "Remove propagation"),
        arguments(ReadOnlyClass.class, "Remove readOnly"),
        arguments(CommitsAtAnException.class, "Remove noRollbackFor"),
        arguments(UnknownManager.class, "names 'typo'"));
  }

  private static void assertFails(ApplicationContextRunner application, String... words) {
    application.run(context -> assertThat(context).getFailure().hasMessageContainingAll(words));
  }

  private static void assertHandlesOnce(ApplicationContextRunner application) {
    application
        .withBean(Plain.class)
        .run(
            context -> {
              sendTwice(context);
              assertThat(context.getBean(Plain.class).handled).containsExactly("a");
            });
  }

  private static void sendTwice(ApplicationContext context) {
    var messaging = context.getBean(InMemoryMessaging.class);
    var publisher = messaging.publisher("payments", Codec.text()).identifiedBy(id -> id).open();
    for (int i = 0; i < 2; i++) {
      publisher.publish("a");
      messaging.awaitIdle();
    }
  }

  private ApplicationContextRunner onAFile(String... others) {
    return Setups.inMemory(others).withPropertyValues(NOT_EMBEDDED + folder.resolve("ledger"));
  }

  @ParameterizedTest
  @MethodSource("unsuitableListeners")
  void listenerThatCannotKeepThePromise_doesNotStart(Class<?> listener, String remedy) {
    assertFails(Setups.inMemory().withBean(listener), listener.getName() + ".book", remedy);
  }

  @Test
  void inboxWithoutTheModule_namesTheDependency() {
    assertFails(
        Setups.inMemory()
            .withClassLoader(new FilteredClassLoader(Outbox.class))
            .withBean(Plain.class),
        "Plain.book",
        "io.floatvalve:floatvalve-jdbc");
  }

  @Test
  void switchedOff_thereIsNoOutbox_andNoTableIsNeeded() {
    var off = onAFile().withPropertyValues("floatvalve.jdbc.enabled=false");

    off.run(context -> assertThat(context).hasNotFailed().doesNotHaveBean(Outbox.class));
    assertFails(off.withBean(Plain.class), "Plain.book", "floatvalve.jdbc.enabled");
  }

  @Test
  void missingTable_namesTheScriptAndTheProperty() {
    String[] words = {"schema-h2.sql", "floatvalve.jdbc.initialize-schema=always"};

    assertFails(onAFile(), words);
    assertFails(
        Setups.inMemory().withPropertyValues("floatvalve.jdbc.initialize-schema=never"), words);
  }

  @Test
  void always_createsTheTablesInAnyDatabase() {
    assertHandlesOnce(onAFile().withPropertyValues("floatvalve.jdbc.initialize-schema=always"));
  }

  @Test
  void unreachableDatabase_doesNotStopTheStart() throws IOException {
    try (var unused = new java.net.ServerSocket(0, 1, java.net.InetAddress.getLoopbackAddress());
        FaultProxy closed = FaultProxy.to("127.0.0.1", unused.getLocalPort()).refuse()) {
      Setups.inMemory()
          .withBean(Plain.class)
          .withPropertyValues(
              "spring.datasource.url=jdbc:postgresql://127.0.0.1:" + closed.port() + "/ledger",
              "floatvalve.jdbc.initialize-schema=always",
              "floatvalve.close-timeout=1s")
          .run(context -> assertThat(context).hasNotFailed());
    }
  }

  /** Comes before the auto-configurations, so Spring would create it before a migration. */
  @Configuration(proxyBeanMethods = false)
  static class EarlyUser {
    @Bean
    OutboxPublisher<String> receipts(Outbox outbox, Messaging messaging) {
      return outbox.open(messaging.publisher("receipts", Codec.text()));
    }
  }

  @Test
  void outbox_waitsForFlyway() throws IOException {
    try (InputStream script = Outbox.class.getResourceAsStream("schema-h2.sql")) {
      Files.copy(script, folder.resolve("V1__outbox.sql"));
    }

    assertHandlesOnce(
        onAFile("Flyway")
            .withUserConfiguration(EarlyUser.class)
            .withPropertyValues("spring.flyway.locations=filesystem:" + folder));
  }

  @Test
  void outbox_waitsForLiquibase() {
    assertHandlesOnce(
        onAFile("Liquibase")
            .withUserConfiguration(EarlyUser.class)
            .withPropertyValues(
                "spring.liquibase.change-log=classpath:changelog.yaml",
                "spring.liquibase.analytics-enabled=false"));
  }

  @ParameterizedTest
  @CsvSource({"36h, 36", "2, 48", "'', 168"})
  void inboxRetention_countsInDaysUnlessItHasAUnit(String value, long hours) {
    Setups.inMemory()
        .withBean(Plain.class)
        .withPropertyValues(
            value.isEmpty() ? "other=1" : "floatvalve.jdbc.inbox-retention=" + value)
        .run(
            context -> {
              sendTwice(context);

              long micros =
                  context
                      .getBean(JdbcTemplate.class)
                      .queryForObject("select expires from floatvalve_inbox", Long.class);
              long left = micros / 1_000 - System.currentTimeMillis();
              assertThat(Math.round(left / 3_600_000.0)).isEqualTo(hours);
            });
  }

  @Test
  void withLazyInitialization_theRelayStillStarts() {
    Setups.inMemory()
        .withUserConfiguration(EarlyUser.class)
        .withInitializer(
            context ->
                context.addBeanFactoryPostProcessor(
                    new LazyInitializationBeanFactoryPostProcessor()))
        .run(
            context ->
                assertThat(context.getBeanFactory().getSingletonNames())
                    .contains("floatvalveOutbox", "receipts"));
  }

  @Test
  void propertiesOfAPublisher_applyToOneOfTheOutbox() {
    var application = Setups.inMemory().withUserConfiguration(EarlyUser.class);

    application
        .withPropertyValues("floatvalve.publishers.receipts.rate-limit.messages-per-second=123")
        .run(context -> assertThat(context).hasNotFailed());
    assertFails(
        application.withPropertyValues("floatvalve.publishers.receipts.max-in-flight=0"),
        "maxInFlight");
  }
}
