package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarFrame;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.PulsarTap;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.ProducerBuilder;
import org.apache.pulsar.client.api.SubscriptionMode;
import org.apache.pulsar.client.api.SubscriptionType;
import org.apache.pulsar.client.impl.TypedMessageBuilderImpl;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A consumer with one permit continues after each kind of entry that never reaches a handler.
 *
 * <p>These entries lose no permit: a chunk that is not the last, a repeated start position that is
 * a batch, a duplicate whose acknowledgement waits to be sent, the messages before the position of
 * a seek, those that compaction has removed, a delayed message and a marker. According to Pulsar's
 * source, neither do an aborted transaction, an entry filter, the acknowledged part of a batch, a
 * message of an old consumer epoch or in a cleared queue, and an entry whose hash is draining.
 */
@NeedsPulsar(ownProcess = true)
final class LostPermitsTest {
  private static final int RECONNECTS = Integer.getInteger("floatvalve.reconnects", 1);

  private interface Step {
    void run() throws Exception;
  }

  private final String topic = BrokerFixture.topic("permits");
  private final PulsarNode node;
  private final FaultProxy proxy;
  private final PulsarMessaging messaging;
  private final Producer<byte[]> producer;
  private final Set<Integer> handled = ConcurrentHashMap.newKeySet();

  LostPermitsTest(PulsarNode node) throws Exception {
    this.node = node;
    this.proxy = node.openProxy();
    this.messaging = BrokerFixture.messaging(proxy);
    this.producer = newProducer().enableBatching(false).create();
  }

  @AfterEach
  void close() throws Exception {
    messaging.close();
    proxy.close();
    producer.close();
  }

  private ProducerBuilder<byte[]> newProducer() throws Exception {
    return BrokerFixture.pulsarClient(node).newProducer().topic(topic);
  }

  private PulsarConsumerBuilder<byte[]> consumer(SubscriptionType type) {
    return BrokerFixture.from(messaging, topic).subscriptionType(type).concurrency(1).prefetch(1);
  }

  /** Runs the step on each connection, and expects the messages that are published after it. */
  private void assertContinues(PulsarConsumerBuilder<byte[]> consumer, int batchSize, Step step)
      throws Exception {
    assertContinues(consumer, batchSize, step, () -> {});
  }

  private void assertContinues(
      PulsarConsumerBuilder<byte[]> consumer, int batchSize, Step step, Step beforeCut)
      throws Exception {
    consumer.start(delivery -> handled.add(numberOf(delivery)));
    for (int round = 0; round <= RECONNECTS; round++) {
      if (round > 0) {
        beforeCut.run();
        assertThat(proxy.cut(FaultProxy.Cut.RESET)).isPositive();
      }
      step.run();
      BrokerFixture.send(node, topic, 6 * round, 6 * round + 6, batchSize);
      List<Integer> all = IntStream.range(0, 6 * round + 6).boxed().toList();
      eventually().untilAsserted(() -> assertThat(handled).containsAll(all));
    }
  }

  private TypedMessageBuilderImpl<byte[]> newMessage() {
    return (TypedMessageBuilderImpl<byte[]>) producer.newMessage().value("-1".getBytes(UTF_8));
  }

  @ParameterizedTest
  @CsvSource({"Exclusive,1", "Exclusive,3", "Shared,1", "Key_Shared,1"})
  void startPosition_ofANonDurableSubscription(SubscriptionType type, int batchSize)
      throws Exception {
    assertContinues(
        consumer(type).configureConsumer(c -> c.subscriptionMode(SubscriptionMode.NonDurable)),
        batchSize,
        () -> {});
  }

  @Test
  void startPosition_thatATakeoverRepeats() throws Exception {
    PulsarTap tap = new PulsarTap();
    proxy.tap(tap);
    assertContinues(
        consumer(SubscriptionType.Failover)
            .configureConsumer(c -> c.subscriptionMode(SubscriptionMode.NonDurable)),
        1,
        () -> eventually().until(() -> handled.isEmpty() || takeoverHasRepeatedAMessage(tap)),
        // If the acknowledgement came on the next connection, the broker would repeat nothing.
        () -> {
          eventually().until(() -> lastMessageIsAcknowledged(tap));
          tap.clear();
        });
  }

  private static boolean takeoverHasRepeatedAMessage(PulsarTap tap) {
    return tap.frames().stream()
        .dropWhile(frame -> !(frame instanceof PulsarFrame.RedeliverUnacknowledged))
        .anyMatch(frame -> frame instanceof PulsarFrame.Message);
  }

  private static boolean lastMessageIsAcknowledged(PulsarTap tap) {
    List<PulsarFrame.Message> sent = tap.frames(PulsarFrame.Message.class);
    PulsarFrame.Entry last = sent.get(sent.size() - 1).entry();
    return tap.frames(PulsarFrame.Ack.class).stream().anyMatch(ack -> ack.entries().contains(last));
  }

  /** A TTL, a seek or a key that has moved can separate them from the first one. */
  @ParameterizedTest
  @EnumSource(names = {"Failover", "Key_Shared"})
  void chunks_withoutTheFirstOne(SubscriptionType type) throws Exception {
    assertContinues(
        consumer(type),
        1,
        () -> {
          ChunkedMessagesTest.sendChunk(producer, "a" + handled.size(), 1);
          ChunkedMessagesTest.sendChunk(producer, "b" + handled.size(), 1);
        });
  }

  @Test
  void discardedChunks_returnTheirPermitsOnlyOnce() throws Exception {
    consumer(SubscriptionType.Exclusive)
        .prefetch(2)
        .start(delivery -> handled.add(numberOf(delivery)));
    for (int i = 0; i < 10; i++) {
      ChunkedMessagesTest.sendChunk(producer, "m" + i, 1);
    }
    BrokerFixture.send(node, topic, 0, 1);
    eventually().until(() -> handled.contains(0));

    eventually()
        .during(Duration.ofSeconds(2))
        .untilAsserted(() -> assertThat(permitsAtTheBroker()).isBetween(1L, 4L));
  }

  private long permitsAtTheBroker() {
    return node.rest()
        .topicStats(topic)
        .number("subscriptions", "s", "consumers", "0", "availablePermits");
  }

  @Test
  void chunks_thatHaveExpiredInTheClient() throws Exception {
    assertContinues(
        consumer(SubscriptionType.Exclusive)
            .configureConsumer(
                c -> c.expireTimeOfIncompleteChunkedMessage(50, TimeUnit.MILLISECONDS)),
        1,
        () -> {
          ChunkedMessagesTest.sendChunk(producer, "m" + handled.size(), 0);
          eventually().ignoreExceptions().until(() -> BrokerFixture.backlog(node, topic) == 0);
          ChunkedMessagesTest.sendChunk(producer, "m" + handled.size(), 1);
        });
  }

  @Test
  void undecryptableBatch() throws Exception {
    try (var encrypting =
        newProducer()
            .cryptoKeyReader(new ConsumerFaultsTest.Keys())
            .addEncryptionKey("k")
            .batchingMaxMessages(2)
            .batchingMaxPublishDelay(1, TimeUnit.MINUTES)
            .create()) {
      assertContinues(
          consumer(SubscriptionType.Exclusive),
          1,
          () -> {
            var unused = encrypting.sendAsync(new byte[1]);
            encrypting.send(new byte[1]);
          });
    }
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void duplicates_whoseAcknowledgementsWait(int batchSize) throws Exception {
    assertContinues(
        consumer(SubscriptionType.Shared)
            .configureConsumer(c -> c.acknowledgmentGroupTime(1, TimeUnit.HOURS)),
        batchSize,
        () -> {});
  }

  @Tag("long")
  @Test
  void seek() throws Exception {
    messaging.declareSubscription(topic, "retains");
    messaging.declareSubscription(topic, "s");
    try (PulsarMessaging operator = BrokerFixture.messaging(node)) {
      assertContinues(
          consumer(SubscriptionType.Shared),
          1,
          () -> {
            eventually().until(() -> BrokerFixture.backlog(node, topic) == 0);
            handled.clear();
            operator.seek(topic, "s", Instant.EPOCH);
          });
    }
  }

  @Tag("long")
  @Test
  void corruptBatch() throws Exception {
    assertContinues(
        consumer(SubscriptionType.Shared),
        1,
        () -> {
          var message = newMessage();
          message.getMetadataBuilder().setNumMessagesInBatch(5);
          message.value(new byte[] {0, 0, 0, 0}).send();
        });
  }

  @Tag("long")
  @ParameterizedTest
  @EnumSource(names = {"Shared", "Key_Shared"})
  void entries_thatTheBrokerFilters(SubscriptionType type) throws Exception {
    assertContinues(
        consumer(type),
        1,
        () -> {
          newMessage().deliverAfter(1, TimeUnit.HOURS).send();
          var marker = newMessage();
          marker.getMetadataBuilder().setMarkerType(20); // of a transaction
          marker.send();
        });
    assertThat(handled).doesNotContain(-1);
  }

  @Tag("long")
  @Test
  void compactedBatches() throws Exception {
    assertContinues(
        consumer(SubscriptionType.Exclusive).configureConsumer(c -> c.readCompacted(true)),
        1,
        () -> {
          proxy.stall();
          CompactedTopicTest.publishAndCompact(node, topic, 1_000, 1_040, 4);
          proxy.unstall();
        });
  }
}
