package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.pulsar.internal.permits.ResizableReceiveQueue;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests features that depend on the version of Pulsar's client. The build server runs this class
 * with the newest and with the oldest supported version: see {@code testing/bin/run-tests}.
 */
@NeedsPulsar
@Timeout(300)
final class ClientVersionTest {
  /** Detects that the build server tests the same version twice by mistake. */
  @Test
  void clientVersion_isTheExpectedOne() {
    String expected = System.getenv().getOrDefault("FLOATVALVE_PULSAR_CLIENT", "");
    for (Class<?> each : List.of(PulsarClient.class, clientClass())) {
      assertThat(each.getProtectionDomain().getCodeSource().getLocation().getPath())
          .contains(expected);
    }
  }

  private static Class<?> clientClass() {
    return PulsarClient.builder().getClass();
  }

  @Test
  void prefetch_canBeChangedWhileConsuming(PulsarNode node) throws Exception {
    assertThat(ResizableReceiveQueue.isSupported()).isTrue();
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("version");
      fixture.send(topic, 0, 300);
      ReceiveLink link = fixture.openWithoutRetries(topic);
      assertThat(link.traits().resizable()).isTrue();
      link.setPrefetch(4, 0);
      eventually().until(() -> link.waiting() == 4);
      link.setPrefetch(100, 0);
      eventually().until(() -> link.waiting() == 100);
      link.setPrefetch(10, 0);
      assertThat(link.observe().prefetch()).isEqualTo(10);
      fixture.receive(link, 300).forEach(link::ack);
      assertThat(link.flush(TIMEOUT)).isZero();
      assertThat(link.observe().unsent() + link.waiting()).isNotNegative();
    }
  }

  @Test
  void largeMessageWithSchema_isRetriedAndDeadLettered(PulsarNode node) throws Exception {
    String topic = topic("typed");
    byte[] random = new byte[5 << 20];
    new Random(1).nextBytes(random);
    String text = new String(random, java.nio.charset.StandardCharsets.ISO_8859_1);
    try (PulsarMessaging messaging =
        watch(
            BrokerFixture.patientBuilder()
                .serviceUrl(node.serviceUrl())
                .closeTimeout(Duration.ofSeconds(1))
                .build())) {
      messaging.declareSubscription(topic, "s");
      messaging
          .publisher(topic, Schema.STRING)
          .configureProducer(producer -> producer.enableChunking(true))
          .open()
          .publish(text);
      var unused =
          messaging
              .consumer(topic, Schema.STRING)
              .subscription("s")
              .retryDelays(Duration.ofMillis(100))
              .maxAttempts(2)
              .deadLetter(topic + "-dead")
              .start(
                  delivery -> {
                    throw new IllegalStateException("attempt " + delivery.attempt());
                  });

      try (var letters =
          messaging.consumer(topic + "-dead", Schema.STRING).subscription("s").pull()) {
        assertThat(Objects.requireNonNull(letters.poll(TIMEOUT)).value()).isEqualTo(text);
      }
    }
  }
}
