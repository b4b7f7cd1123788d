package io.floatvalve.spring;

import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Messaging;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.spring.internal.connection.PulsarComposeConnection;
import io.floatvalve.spring.internal.connection.RabbitComposeConnection;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.TestAuthority;
import io.floatvalve.testkit.TlsProxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.autoconfigure.ssl.SslAutoConfiguration;
import org.springframework.boot.docker.compose.core.ConnectionPorts;
import org.springframework.boot.docker.compose.core.ImageReference;
import org.springframework.boot.docker.compose.core.RunningService;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.boot.testcontainers.service.connection.ServiceConnection;
import org.springframework.boot.testcontainers.service.connection.ServiceConnectionAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.testcontainers.pulsar.PulsarContainer;
import org.testcontainers.rabbitmq.RabbitMQContainer;
import org.testcontainers.utility.DockerImageName;

/**
 * Checks that the address of the broker can come from Testcontainers or Docker Compose. No
 * container is started.
 */
@Tag("slow")
final class ServiceConnectionTest {
  @TempDir private Path folder;

  private final ApplicationContextRunner application =
      new ApplicationContextRunner()
          .withConfiguration(
              AutoConfigurations.of(
                  SslAutoConfiguration.class,
                  ServiceConnectionAutoConfiguration.class,
                  FloatvalveAutoConfiguration.class));

  @Configuration(proxyBeanMethods = false)
  static class RabbitInContainer {
    @Bean
    @ServiceConnection("rabbitmq")
    RabbitMQContainer rabbit() {
      return new RabbitMQContainer("rabbitmq:4") {
        @Override
        public String getHost() {
          return RabbitNode.shared().host();
        }

        @Override
        public Integer getMappedPort(int port) {
          return RabbitNode.shared().port();
        }

        @Override
        public void start() {}

        @Override
        public void close() {}
      };
    }
  }

  @Test
  @NeedsRabbit
  void addressOfARabbitContainer_isUsed() {
    application
        .withUserConfiguration(RabbitInContainer.class)
        .withPropertyValues("floatvalve.uri=amqp://replaced")
        .run(
            context -> {
              Messaging messaging = context.getBean(Messaging.class);
              messaging.declare("container");
              messaging.publisher("container", Codec.text()).open().publish("hello");
            });
  }

  @Configuration(proxyBeanMethods = false)
  static class PulsarInContainer {
    @Bean
    @ServiceConnection("pulsar")
    PulsarContainer pulsar() {
      return new PulsarContainer(DockerImageName.parse("apachepulsar/pulsar:4.2.4")) {
        @Override
        public String getHost() {
          return "localhost";
        }

        @Override
        public Integer getMappedPort(int port) {
          return port + 1;
        }

        @Override
        public void start() {}

        @Override
        public void close() {}
      };
    }
  }

  @Test
  void addressOfAPulsarContainer_isUsed() {
    application
        .withUserConfiguration(PulsarInContainer.class)
        .withPropertyValues("floatvalve.uri=pulsar://replaced")
        .run(
            context -> {
              assertThat(context).hasSingleBean(PulsarMessaging.class);
              var details = context.getBean(FloatvalveConnectionDetails.class);
              assertThat(details.uri()).isEqualTo("pulsar://localhost:6651");
              assertThat(details.adminUri()).isEqualTo("http://localhost:8081");
            });
  }

  @Test
  void addressFromDockerCompose_isUsed() {
    var rabbit = new RabbitComposeConnection.Details(service("RABBITMQ_DEFAULT_USER", "shop"));
    assertThat(rabbit.uri()).isEqualTo("amqp://localhost:5673");
    assertThat(rabbit.username()).isEqualTo("shop");
    assertThat(rabbit.password()).isEqualTo("guest");

    var pulsar = new PulsarComposeConnection.Details(service("PULSAR", ""));
    assertThat(pulsar.uri()).isEqualTo("pulsar://localhost:6651");
    assertThat(pulsar.adminUri()).isEqualTo("http://localhost:8081");
  }

  private static RunningService service(String variable, String value) {
    return new RunningService() {
      @Override
      public String name() {
        return "broker";
      }

      @Override
      public ImageReference image() {
        return ImageReference.of("broker");
      }

      @Override
      public String host() {
        return "localhost";
      }

      @Override
      public ConnectionPorts ports() {
        return new ConnectionPorts() {
          @Override
          public int get(int containerPort) {
            return containerPort + 1;
          }

          @Override
          public List<Integer> getAll() {
            return List.of();
          }

          @Override
          public List<Integer> getAll(String protocol) {
            return List.of();
          }
        };
      }

      @Override
      public Map<String, String> env() {
        return Map.of(variable, value);
      }

      @Override
      public Map<String, String> labels() {
        return Map.of();
      }
    };
  }

  /**
   * The TLS proxy requires a client certificate, so both certificates of the SSL bundle are needed.
   */
  @Test
  void sslBundle_isUsedForBothBrokers() {
    TestAuthority authority = TestAuthority.named("shop");
    authority.write(authority.issue("application"), folder, "own");
    for (String scheme : List.of("amqps", "pulsar+ssl")) {
      try (var proxy = TlsProxy.open(authority.context(authority.issue("localhost")), true)) {
        application
            .withPropertyValues(
                "floatvalve.uri=" + scheme + "://localhost:" + proxy.port(),
                "floatvalve.ssl-bundle=broker",
                "floatvalve.close-timeout=1s",
                "spring.ssl.bundle.pem.broker.truststore.certificate=file:"
                    + folder
                    + "/own-authority.pem",
                "spring.ssl.bundle.pem.broker.keystore.certificate=file:"
                    + folder
                    + "/own-certificate.pem",
                "spring.ssl.bundle.pem.broker.keystore.private-key=file:" + folder + "/own-key.pem")
            .run(
                context -> {
                  Messaging messaging = context.getBean(Messaging.class);
                  Thread opening = new Thread(() -> messaging.publisher("orders").open());
                  opening.start();
                  eventually().until(() -> proxy.clientsThatSentData() > 0);
                  opening.interrupt(); // there is no broker behind the proxy
                  opening.join();
                });
      }
    }
  }
}
