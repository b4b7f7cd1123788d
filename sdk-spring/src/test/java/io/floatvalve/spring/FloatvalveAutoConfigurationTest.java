package io.floatvalve.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.Interceptor;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.micrometer.FloatvalveMetrics;
import io.floatvalve.opentelemetry.TracingInterceptor;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.spring.internal.connection.BrokerSettings;
import io.floatvalve.spring.internal.properties.FloatvalveProperties;
import io.floatvalve.testkit.ChildJvm;
import io.opentelemetry.api.OpenTelemetry;
import java.io.File;
import java.lang.reflect.RecordComponent;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.boot.health.contributor.Status;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.io.ClassPathResource;

final class FloatvalveAutoConfigurationTest {
  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  FloatvalveAutoConfiguration.class, FloatvalveActuatorAutoConfiguration.class));

  @Test
  void schemeOfTheUri_determinesTheBroker() {
    application
        .withPropertyValues("floatvalve.uri=amqp://127.0.0.1:1,amqp://127.0.0.1:2")
        .run(context -> assertThat(context).hasSingleBean(RabbitMessaging.class));
    application
        .withPropertyValues("floatvalve.uri=pulsar://127.0.0.1:1")
        .run(context -> assertThat(context).hasSingleBean(PulsarMessaging.class));
  }

  @Test
  void missingUri_isExplained() {
    application
        .withBean(MessagingUser.class)
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .isInstanceOf(MessagingException.class)
                    .hasMessageContaining("floatvalve.uri is not set"));
  }

  @Test
  void missingModule_isExplained() {
    application
        .withClassLoader(new FilteredClassLoader(RabbitMessaging.class))
        .withPropertyValues("floatvalve.uri=amqp://user:secret@127.0.0.1:1")
        .run(
            context -> {
              assertThat(context)
                  .getFailure()
                  .rootCause()
                  .hasMessageEndingWith("Add the dependency io.floatvalve:floatvalve-rabbitmq")
                  .hasMessageNotContaining("secret");
              var analysis = new MessagingFailureAnalyzer().analyze(context.getStartupFailure());
              assertThat(analysis.getDescription()).contains("floatvalve-rabbitmq");
            });
  }

  @Test
  void unknownScheme_isExplained() {
    application
        .withPropertyValues("floatvalve.uri=kafka://127.0.0.1:1")
        .run(
            context ->
                assertThat(context).getFailure().rootCause().hasMessageContaining("must begin"));
  }

  @Test
  void propertyOfTheOtherBroker_isRejected() {
    application
        .withPropertyValues("floatvalve.uri=pulsar://127.0.0.1:1", "floatvalve.username=me")
        .run(
            context ->
                assertThat(context)
                    .getFailure()
                    .rootCause()
                    .hasMessageContaining("Use floatvalve.token"));
  }

  /** Starts {@link SmallApplication} without the optional libraries on the class path. */
  @Test
  void optionalLibraries_canBeMissing() throws Exception {
    // The folder of the clone may have one of these words in its name.
    String project = Path.of("").toAbsolutePath().getParent().toString();
    String optional =
        ".*(jackson-(core|databind)|springframework/amqp|pulsar|testcontainers|docker|actuator|health|opentelemetry|micrometer-(core|metrics)).*";
    String classPath =
        Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(each -> !each.replace(project, "").matches(optional))
            .collect(Collectors.joining(File.pathSeparator));
    Process process =
        ChildJvm.of(SmallApplication.class)
            .options("-XX:TieredStopAtLevel=1")
            .classPath(classPath)
            .builder()
            .redirectErrorStream(true)
            .start();

    assertThat(process.inputReader().lines())
        .anyMatch(line -> line.startsWith("Messaging: RabbitMessaging"));
    assertThat(process.waitFor()).isZero();
  }

  @Test
  void messagingBeanOfTheApplication_isUsed() {
    var status = new AtomicReference<>(Health.Status.UP);
    application
        .withBean(Messaging.class, () -> StubMessaging.withHealth(status))
        .run(context -> assertThat(context).hasSingleBean(Messaging.class));
  }

  @Configuration(proxyBeanMethods = false)
  static class TwoBrokers {
    @Bean
    RabbitMessaging shop(RabbitMessaging.Builder builder) {
      return builder.name("shop").build();
    }

    @Bean
    PulsarMessaging log() {
      return PulsarMessaging.create("pulsar://127.0.0.1:1");
    }
  }

  @Test
  void severalBrokers_canBeUsed() {
    application
        .withUserConfiguration(TwoBrokers.class)
        .withPropertyValues("floatvalve.uri=amqp://127.0.0.1:1")
        .run(
            context -> {
              assertThat(context.getBeansOfType(Messaging.class)).containsOnlyKeys("shop", "log");
              assertThat(context).hasBean("floatvalveHealthContributor");
            });
  }

  @Test
  void tracing_isEnabledIfOpenTelemetryIsConfigured() {
    application
        .withPropertyValues("floatvalve.uri=amqp://127.0.0.1:1")
        .withBean(OpenTelemetry.class, OpenTelemetry::noop)
        .withBean("own", Interceptor.class, () -> new Interceptor() {})
        .run(
            context ->
                assertThat(context.getBean(BrokerSettings.class).interceptors())
                    .hasSize(2)
                    .first()
                    .isInstanceOf(TracingInterceptor.class));
  }

  @Test
  void degradedHealth_isReportedAsUp() {
    var status = new AtomicReference<>(Health.Status.DEGRADED);
    application
        .withBean(Messaging.class, () -> StubMessaging.withHealth(status))
        .withPropertyValues("management.endpoints.web.exposure.include=floatvalve")
        .run(
            context -> {
              var health = context.getBean("floatvalveHealthContributor", HealthIndicator.class);
              assertThat(health.health().getStatus()).isEqualTo(Status.UP);
              assertThat(health.health().getDetails()).containsKeys("status", "findings");
              assertThat(context).hasSingleBean(FloatvalveMetrics.class);

              status.set(Health.Status.DOWN);
              assertThat(health.health().getStatus()).isEqualTo(Status.DOWN);
            });
  }

  @Test
  void endpoint_showsHealthAndExplanation() {
    var status = new AtomicReference<>(Health.Status.DOWN);
    application
        .withBean(Messaging.class, () -> StubMessaging.withHealth(status))
        .withPropertyValues("management.endpoints.jmx.exposure.include=floatvalve")
        .withPropertyValues("spring.jmx.enabled=true")
        .run(
            context -> {
              var report = context.getBean(FloatvalveEndpoint.class).report();
              assertThat(report.status()).isEqualTo(Health.Status.DOWN);
              assertThat(report.findings()).hasSize(1);
              assertThat(report.explanation())
                  .containsExactly("Publisher 'orders':", "  not connected");
            });
  }

  @Test
  void secrets_areNotPrintedWithTheProperties() {
    application
        .withPropertyValues(
            "floatvalve.uri=amqp://me:secret@127.0.0.1:1",
            "floatvalve.username=me",
            "floatvalve.password=secret")
        .run(
            context -> {
              assertThat(context.getBean(FloatvalveProperties.class).toString())
                  .doesNotContain("secret");
              assertThat(context.getBean(BrokerSettings.class).toString()).doesNotContain("secret");
            });
  }

  /** IDEs read the names and descriptions of the properties from the metadata file. */
  @Test
  void metadata_containsAllProperties() throws Exception {
    String metadata =
        new ClassPathResource("META-INF/spring-configuration-metadata.json")
            .getContentAsString(StandardCharsets.UTF_8);
    assertListed(metadata, "floatvalve", FloatvalveProperties.class);
  }

  private static void assertListed(String metadata, String prefix, Class<?> properties) {
    var switchesAsText =
        Set.of(
            "floatvalve.rabbit-listeners",
            "floatvalve.jdbc.enabled",
            "floatvalve.metrics.latency-buckets");
    for (RecordComponent each : properties.getRecordComponents()) {
      String name =
          prefix + "." + each.getName().replaceAll("([A-Z])", "-$1").toLowerCase(Locale.ROOT);
      Class<?> type = switchesAsText.contains(name) ? Boolean.class : each.getType();
      if (type.isRecord()) {
        assertListed(metadata, name, type);
      } else {
        assertThat(metadata)
            .containsPattern(
                "\"name\": \"" + name + "\",\\s+\"type\": \"" + Pattern.quote(type.getName()));
      }
    }
  }
}
