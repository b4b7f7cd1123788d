package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.internal.spi.RepublishDetails;
import io.floatvalve.pulsar.internal.message.MessageMapper;
import io.floatvalve.testkit.DisruptsBroker;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pulsar.client.api.CompressionType;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.common.schema.SchemaType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Sends copies of failed messages to the retry topic and the dead-letter topic of a real broker.
 */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class RepublisherTest {
  /** The first retry needs a connection of its own. */
  @Test
  void retryWithoutAConnection_staysUnacknowledged(PulsarNode node) throws Exception {
    String topic = BrokerFixture.topic("unreachable");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy);
        var consumer =
            BrokerFixture.from(messaging, topic).retryDelays(Duration.ofMillis(10)).pull()) {
      BrokerFixture.send(node, topic, 0, 1);
      var first = Objects.requireNonNull(consumer.poll(BrokerFixture.TIMEOUT));
      proxy.refuse();

      first.retry();

      // Pulsar's client gives up connecting after 4 seconds.
      eventually()
          .during(Duration.ofSeconds(8))
          .until(() -> BrokerFixture.backlog(node, topic) == 1);
      proxy.accept();
      assertThat(Objects.requireNonNull(consumer.poll(BrokerFixture.TIMEOUT)).attempt())
          .isEqualTo(2);
    }
  }

  @Test
  void retryAndDeadLetter_equalTheOriginalMessage(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("copy");
      fixture.send(topic, 7, 8);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      Received first = fixture.receive(link, 1).get(0);

      assertThat(
              copy(
                  link,
                  first,
                  new RepublishDetails(false, 1, Duration.ofMillis(200), "no", Instant.now())))
          .isEmpty();
      link.ack(first);
      Received again = fixture.receive(link, 1).get(0);
      assertThat(BrokerFixture.number(again)).isEqualTo(7);
      assertThat(again.message().key()).isEqualTo("k7");
      assertThat(again.attempts()).isEqualTo(1);
      assertThat(again.message().headers()).isEmpty();

      Instant failedAt = Instant.parse("2026-01-02T03:04:05.678Z");
      assertThat(copy(link, again, new RepublishDetails(true, 2, Duration.ZERO, "never", failedAt)))
          .isEmpty();
      link.ack(again);
      ReceiveLink dead = fixture.open(topic + "-s-DLQ");
      dead.setPrefetch(10, 0);
      Received letter = fixture.receive(dead, 1).get(0);
      assertThat(BrokerFixture.number(letter)).isEqualTo(7);
      assertThat(letter.attempts()).isZero();
      Message movedBack = letter.message();
      assertThat(movedBack.headers())
          .containsEntry("x-floatvalve-reason", "never")
          .containsEntry("x-floatvalve-attempts", 2)
          .containsEntry("x-floatvalve-failed-at", failedAt)
          .containsEntry("x-floatvalve-origin-topic", "persistent://public/default/" + topic)
          .containsKey("x-floatvalve-origin-id");
      assertThat(MessageMapper.refusal(movedBack, SchemaType.BYTES)).isNull();
    }
  }

  private static String copy(ReceiveLink link, Received original, RepublishDetails copy)
      throws Exception {
    CompletableFuture<String> done = new CompletableFuture<>();
    link.republish(original, copy, failure -> done.complete(failure == null ? "" : failure));
    return done.get(60, TimeUnit.SECONDS);
  }

  private static String copy(ReceiveLink link, Received original, boolean deadLetter)
      throws Exception {
    CompletableFuture<String> done = new CompletableFuture<>();
    link.republish(
        original,
        new RepublishDetails(deadLetter, 1, Duration.ZERO, "failed", Instant.now()),
        failure -> done.complete(failure == null ? "" : failure));
    return done.get(60, TimeUnit.SECONDS);
  }

  @ParameterizedTest
  @EnumSource(
      value = CompressionType.class,
      names = {"NONE", "ZSTD"})
  void largeMessage_isRetriedAndDeadLettered(CompressionType compression) throws Exception {
    PulsarNode node = PulsarNode.shared();
    byte[] payload = new byte[6 << 20];
    if (compression == CompressionType.NONE) {
      new Random(1).nextBytes(payload);
    }
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("large");
      try (Producer<byte[]> producer =
          fixture
              .pulsarClient()
              .newProducer()
              .topic(topic)
              .compressionType(compression)
              .enableBatching(false)
              .enableChunking(compression == CompressionType.NONE)
              .create()) {
        producer.send(payload);
      }
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(10, 0);
      Received original = fixture.receive(link, 1).get(0);
      assertThat(copy(link, original, false)).isEmpty();
      link.ack(original);
      Received retried = fixture.receive(link, 1).get(0);
      assertThat(retried.attempts()).isEqualTo(1);
      assertThat(retried.message().payload()).isEqualTo(payload);

      assertThat(copy(link, retried, true)).isEmpty();
      ReceiveLink letters = fixture.open(topic + "-s-DLQ");
      letters.setPrefetch(1, 0);
      assertThat(fixture.receive(letters, 1).get(0).message().payload()).isEqualTo(payload);
    }
  }

  /** The broker is killed while failed messages are being copied to the dead-letter topic. */
  @Test
  @DisruptsBroker
  void killedBroker_losesNoDeadLetter(PulsarNode node) throws Exception {
    int all = 500;
    String topic = topic("dying");
    try (PulsarMessaging messaging =
        watch(
            BrokerFixture.patientBuilder()
                .serviceUrl(node.serviceUrl())
                .closeTimeout(Duration.ofSeconds(1))
                .build())) {
      messaging.declareSubscription(topic, "s");
      BrokerFixture.send(node, topic, 0, all);
      AtomicInteger failed = new AtomicInteger();
      messaging
          .consumer(topic)
          .subscription("s")
          .maxAttempts(1)
          .deadLetter(topic + "-dead")
          .start(
              delivery -> {
                failed.incrementAndGet();
                throw new IllegalStateException("handler failed");
              });
      eventually().until(() -> failed.get() >= all / 4);

      node.kill();
      node.restart();

      Set<String> letters = ConcurrentHashMap.newKeySet();
      messaging
          .consumer(topic + "-dead", Codec.text())
          .subscription("s")
          .start(delivery -> letters.add(delivery.value()));
      eventually().until(letters::size, size -> size == all);
    }
  }
}
