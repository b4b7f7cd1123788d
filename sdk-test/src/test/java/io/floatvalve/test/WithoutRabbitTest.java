package io.floatvalve.test;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Test;

/** An application for Pulsar has neither floatvalve-rabbitmq nor amqp-client. */
final class WithoutRabbitTest {
  /** Returns how many dead letters it has replayed. */
  public static final class Application implements Callable<Long> {
    @Override
    public Long call() {
      try (var messaging = InMemoryMessaging.create()) {
        assertThat(messaging.getClass().getDeclaredMethods()).isNotEmpty(); // as Spring does
        messaging
            .consumer("orders")
            .retryDelays(Duration.ofHours(1))
            .maxAttempts(2)
            .deadLetter("dead")
            .start(
                delivery -> {
                  throw new IllegalStateException("planned failure of the handler");
                });
        messaging.publisher("orders", Codec.text()).open().publish("a");
        messaging.awaitIdle();
        return messaging.deadLetters("dead").replayTo("repaired").replay();
      }
    }
  }

  @Test
  void inMemoryMessaging_worksWithoutRabbitMq() throws Exception {
    List<URL> rest = new ArrayList<>();
    for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
      if (!entry.matches(".*(sdk-rabbit|floatvalve-rabbitmq|amqp-client).*")) {
        rest.add(Path.of(entry).toUri().toURL());
      }
    }

    try (var loader =
        new URLClassLoader(rest.toArray(URL[]::new), ClassLoader.getPlatformClassLoader())) {
      for (String name :
          List.of("io.floatvalve.rabbitmq.RabbitQueue", "com.rabbitmq.client.Channel")) {
        assertThatThrownBy(() -> loader.loadClass(name)).isInstanceOf(ClassNotFoundException.class);
      }
      Object application =
          loader.loadClass(Application.class.getName()).getConstructor().newInstance();
      assertThat(((Callable<?>) application).call()).isEqualTo(1L);
    }
  }

  @Test
  void dependencyOnRabbitMq_isOptional() throws Exception {
    assertThat(Files.readString(Path.of("pom.xml")))
        .containsIgnoringWhitespaces("floatvalve-rabbitmq</artifactId><optional>true</optional>");
  }
}
