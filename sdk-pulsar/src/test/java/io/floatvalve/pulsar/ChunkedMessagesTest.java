package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Codec;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.testkit.CapturedLog;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.impl.TypedMessageBuilderImpl;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Consumers receive messages that a publisher has split into two chunks. */
@NeedsPulsar
@Timeout(300)
final class ChunkedMessagesTest {
  static void sendChunk(Producer<byte[]> producer, String id, int chunk) throws Exception {
    sendChunk(producer, id, chunk, 2);
  }

  static void sendChunk(Producer<byte[]> producer, String id, int chunk, int totalBytes)
      throws Exception {
    var message = (TypedMessageBuilderImpl<byte[]>) producer.newMessage().value(new byte[1]);
    message
        .getMetadataBuilder()
        .setUuid(id)
        .setChunkId(chunk)
        .setNumChunksFromMsg(2)
        .setTotalChunkMsgSize(totalBytes);
    message.send();
  }

  private static Producer<byte[]> producer(BrokerFixture fixture, String topic) throws Exception {
    return fixture.pulsarClient().newProducer().topic(topic).enableBatching(false).create();
  }

  /**
   * The chunks of 135 messages are interleaved, as if 135 publishers sent them at the same time.
   * Five messages never get their second chunk.
   */
  @Test
  void interleavedChunks_areCombinedIntoMessages(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("chunks");
      try (Producer<byte[]> producer = producer(fixture, topic)) {
        for (int i = 0; i < 135; i++) {
          sendChunk(producer, "m" + i, 0);
        }
        for (int i = 0; i < 130; i++) {
          sendChunk(producer, "m" + i, 1);
        }
      }
      fixture.send(topic, 0, 5);
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);

      assertThat(fixture.receive(link, 135)).hasSize(135);
    }
  }

  @Test
  void sharedConsumer_warnsOnce_getsManyPermits_andKeepsThemInAPauseUntilTheChunksEnd(
      PulsarNode node) throws Exception {
    String topic = topic("shared-chunks");
    try (var log = CapturedLog.start();
        var messaging = BrokerFixture.messaging(node);
        var producer =
            BrokerFixture.pulsarClient(node)
                .newProducer()
                .topic(topic)
                .enableBatching(false)
                .create()) {
      var consumer = BrokerFixture.from(messaging, topic).concurrency(1).start(each -> {});
      for (int i = 0; i < 4; i++) {
        sendChunk(producer, "m" + i / 2, i % 2);
      }
      Callable<Boolean> hasManyPermits =
          () ->
              node.rest()
                      .topicStats(topic)
                      .number("subscriptions", "s", "consumers", "0", "availablePermits")
                  > 900;
      eventually().ignoreExceptions().until(hasManyPermits);
      eventually().until(() -> BrokerFixture.backlog(node, topic) == 0);

      assertThat(consumer.pause(BrokerFixture.TIMEOUT)).isTrue();

      eventually().during(Duration.ofSeconds(2)).until(hasManyPermits);
      assertThat(log.text()).containsOnlyOnce(topic + ": chunked messages can stop");

      BrokerFixture.send(node, topic, 0, 40);
      eventually()
          .ignoreExceptions()
          .until(
              () ->
                  !hasManyPermits.call()
                      && node.rest()
                              .topicStats(topic)
                              .number("subscriptions", "s", "unackedMessages")
                          == 0);
    }
  }

  /** The broker would reserve the rest of a half-sent message for the replaced consumer. */
  @Test
  void pause_whileTheFirstChunkIsOnItsWay_doesNotResubscribe(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("early-pause");
      try (Producer<byte[]> producer = producer(fixture, topic)) {
        sendChunk(producer, "m", 0);
        sendChunk(producer, "m", 1);
      }
      ReceiveLink link = fixture.open(topic);

      link.setPrefetch(1, 0);
      link.setPaused(true);
      int unused = link.requeueWaiting(0);
      link.setPaused(false);

      assertThat(fixture.receive(link, 1).get(0).message().payload()).hasSize(2);
      assertThat(fixture.tap.frames(PulsarFrame.Subscribe.class))
          .filteredOn(each -> each.topic().endsWith(topic))
          .hasSize(1);
    }
  }

  @Test
  void requeuedMessage_isRedeliveredWithAllChunks(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("requeued");
      try (Producer<byte[]> producer = producer(fixture, topic)) {
        sendChunk(producer, "m", 0);
        sendChunk(producer, "m", 1);
      }
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);
      List<Received> received = fixture.receive(link, 1);

      link.requeue(received);

      assertThat(fixture.receive(link, 1).get(0).message().payload()).hasSize(2);
    }
  }

  /**
   * The second chunk can be late because the publisher has lost its connection, or because the
   * consumer is busy. By default, Pulsar's client acknowledges the first chunk after a minute, and
   * the message is lost.
   */
  @Test
  void lateChunk_completesItsMessage(PulsarNode node) throws Exception {
    try (BrokerFixture fixture = new BrokerFixture(node)) {
      String topic = topic("minutes");
      ReceiveLink link = fixture.open(topic);
      link.setPrefetch(4, 0);
      try (Producer<byte[]> producer = producer(fixture, topic)) {
        sendChunk(producer, "m", 0);
        TimeUnit.SECONDS.sleep(125); // Pulsar's client looks for expired chunks once a minute
        sendChunk(producer, "m", 1);
      }

      assertThat(fixture.receive(link, 1).get(0).message().payload()).hasSize(2);
    }
  }

  /** Some of these delays end between the moments at which the broker reads the chunks. */
  @Test
  void largeRetries_arriveWhole_whateverTheirDelay(PulsarNode node) {
    String topic = topic("large-retries");
    byte[] payload = new byte[22 << 20];
    new Random(1).nextBytes(payload);
    Duration[] delays =
        IntStream.rangeClosed(1, 12)
            .mapToObj(i -> Duration.ofMillis(35L * i))
            .toArray(Duration[]::new);
    Set<Integer> wholeAttempts = ConcurrentHashMap.newKeySet();
    try (PulsarMessaging messaging =
        watch(BrokerFixture.patientBuilder().serviceUrl(node.serviceUrl()).build())) {
      messaging.declareSubscription(topic, "s");
      messaging
          .publisher(topic, Codec.bytes())
          .configureProducer(producer -> producer.enableChunking(true))
          .open()
          .publish(payload);

      var unused =
          messaging
              .consumer(topic, Codec.bytes())
              .subscription("s")
              .retryDelays(delays)
              .start(
                  delivery -> {
                    if (Arrays.equals(delivery.value(), payload)) {
                      wholeAttempts.add(delivery.attempt());
                    }
                    if (delivery.attempt() <= delays.length) {
                      throw new IllegalStateException("not yet");
                    }
                  });

      eventually()
          .atMost(Duration.ofMinutes(3))
          .untilAsserted(() -> assertThat(wholeAttempts).hasSize(delays.length + 1));
    }
  }
}
