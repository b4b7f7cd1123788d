package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.from;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.Readings.count;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.pulsar.client.api.MessageId;
import org.apache.pulsar.client.api.MessageIdAdv;
import org.apache.pulsar.client.api.Producer;
import org.apache.pulsar.client.api.Reader;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reproduces problems that other applications had when they published to Pulsar. */
@NeedsPulsar(ownProcess = true)
@Timeout(300)
final class PublisherIncidentsTest {
  private static final int RATE = 200;
  // A namespace whose topics drop duplicates.
  private static final String DEDUPLICATING = "public/once";

  private static Message text(String text) {
    return Message.of(text.getBytes(UTF_8));
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }

  private static List<PublishOutcome> outcomes(List<CompletableFuture<PublishOutcome>> futures)
      throws Exception {
    List<PublishOutcome> outcomes = new ArrayList<>();
    for (CompletableFuture<PublishOutcome> future : futures) {
      outcomes.add(outcome(future));
    }
    return outcomes;
  }

  private static List<CompletableFuture<PublishOutcome>> publish(
      Publisher<byte[]> publisher, String name, int count) {
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      futures.add(publisher.publishAsync(text(name + "-" + i)));
    }
    return futures;
  }

  /** Returns the texts of all messages in a topic, in order. */
  static List<String> stored(PulsarNode node, String topic) throws IOException {
    List<String> texts = new ArrayList<>();
    try (Reader<byte[]> reader =
        BrokerFixture.pulsarClient(node)
            .newReader()
            .topic(topic)
            .startMessageId(MessageId.earliest)
            .create()) {
      while (reader.hasMessageAvailable()) {
        texts.add(new String(reader.readNext().getData(), UTF_8));
      }
    }
    return texts;
  }

  /** Returns a topic that drops duplicates. */
  static String deduplicatingTopic(PulsarNode node, String what) {
    try {
      node.rest().createNamespace(DEDUPLICATING);
    } catch (IllegalStateException e) {
      assertThat(e).hasMessageContaining("409"); // it exists already
    }
    node.rest().send("POST", "namespaces/" + DEDUPLICATING + "/deduplication", "true");
    return newTopic(node, "persistent://" + DEDUPLICATING + "/" + what);
  }

  @Test
  void messagePublishedAgainAfterATimeout_isStoredTwice(PulsarNode node) throws Exception {
    String topic = newTopic(node, "late-confirm");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<byte[]> publisher =
          messaging.publisher(topic).timeout(Duration.ofSeconds(4)).open();
      Message payment = Message.builder("pay".getBytes(UTF_8)).key("payment-7").build();
      assertThat(outcome(publisher.publishAsync(text("first"))).kind()).isEqualTo(Kind.CONFIRMED);

      proxy.stall(Direction.FROM_BROKER);
      Unknown late = (Unknown) outcome(publisher.publishAsync(payment));
      proxy.unstall();
      PublishOutcome again = outcome(publisher.publishAsync(payment));

      assertThat(late.reason()).isEqualTo(Reason.TIMEOUT);
      assertThat(late.isRetryable()).isTrue();
      assertThat(again.kind()).isEqualTo(Kind.CONFIRMED);
      assertThat(stored(node, topic)).containsExactly("first", "pay", "pay");
      // The late confirm is not a second outcome.
      assertThat(count(messaging, "publisher.messages", "confirmed")).isEqualTo(2);
      assertThat(count(messaging, "publisher.messages", "unknown")).isEqualTo(1);
    }
  }

  @Test
  void manyThreads_loseNoMessage_withDeduplication(PulsarNode node) throws Exception {
    String topic = deduplicatingTopic(node, "many-threads");
    int threads = 32;
    int each = 2_000;
    Queue<CompletableFuture<PublishOutcome>> futures = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher =
          messaging.publisher(topic).configureProducer(p -> p.producerName("many")).open();
      List<Thread> running = new ArrayList<>();
      for (int t = 0; t < threads; t++) {
        String name = "t" + t;
        Thread thread = new Thread(() -> futures.addAll(publish(publisher, name, each)));
        thread.start();
        running.add(thread);
      }
      for (Thread thread : running) {
        thread.join();
      }

      assertThat(outcomes(List.copyOf(futures)))
          .hasSize(threads * each)
          .allMatch(outcome -> outcome.kind() == Kind.CONFIRMED);
    }
    assertThat(stored(node, topic)).hasSize(threads * each).doesNotHaveDuplicates();
  }

  @Test
  void chunkedMessages_areRefused_whileTheSendQueueIsFull(PulsarNode node) throws Exception {
    String topic = newTopic(node, "send-queue");
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .maxInFlight(5)
              .memoryLimit(10 * 2_000)
              .blockIfQueueFull(false)
              .configureProducer(p -> p.enableChunking(true).chunkMaxMessageSize(100))
              .open();
      proxy.stall(Direction.FROM_BROKER);
      List<CompletableFuture<PublishOutcome>> accepted = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        accepted.add(publisher.publishAsync(Message.of(new byte[2_000])));
      }
      eventually().until(() -> count(messaging, "publisher.in.flight") == 5);
      for (int i = 0; i < 5; i++) {
        accepted.add(publisher.publishAsync(Message.of(new byte[2_000])));
      }
      for (int i = 0; i < 5; i++) {
        NotSent refused = (NotSent) outcome(publisher.publishAsync(Message.of(new byte[2_000])));
        assertThat(refused.reason()).isEqualTo(Reason.QUEUE_FULL);
        assertThat(refused.isRetryable()).isTrue();
      }
      proxy.unstall();

      assertThat(outcomes(accepted)).allMatch(outcome -> outcome.kind() == Kind.CONFIRMED);
      for (int i = 0; i < 100; i++) {
        assertThat(outcome(publisher.publishAsync(text("small"))).kind()).isEqualTo(Kind.CONFIRMED);
      }
      assertThat(count(messaging, "publisher.in.flight")).isZero();
    }
    assertThat(stored(node, topic)).hasSize(110);
  }

  @Test
  void tooLargeMessage_isNotSent_andOthersAreConfirmed(PulsarNode node) throws Exception {
    for (boolean batching : new boolean[] {true, false}) {
      String topic = newTopic(node, "large");
      try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
        Publisher<byte[]> publisher =
            messaging.publisher(topic).configureProducer(p -> p.enableBatching(batching)).open();
        var before = publisher.publishAsync(text("before"));
        var large = publisher.publishAsync(Message.of(new byte[6 << 20]));
        var after = publisher.publishAsync(text("after"));

        NotSent refused = (NotSent) outcome(large);
        assertThat(refused.reason()).isEqualTo(Reason.TOO_LARGE);
        assertThat(outcome(before).kind()).isEqualTo(Kind.CONFIRMED);
        assertThat(outcome(after).kind()).isEqualTo(Kind.CONFIRMED);
        assertThat(count(messaging, "publisher.in.flight")).isZero();
      }
      assertThat(stored(node, topic)).containsExactly("before", "after");
    }
  }

  @Test
  void rateLimit_preventsThrottlingByTheBroker(PulsarNode node) throws Exception {
    String topic = topic("rate");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setPublishRate(Rate.ofMessages(RATE));
    try (PulsarMessaging messaging = BrokerFixture.messagingWithAdmin(node)) {
      Publisher<byte[]> limited =
          unbatched(messaging, topic).rateLimit(RateLimit.messagesPerSecond(RATE)).open();
      assertThat(outcomes(publish(limited, "paced", RATE)))
          .allSatisfy(each -> assertThat(each.kind()).isEqualTo(Kind.CONFIRMED));
      assertThat(pausesOfTheBroker(node, topic)).isZero();

      Publisher<byte[]> unlimited = unbatched(messaging, topic).open();
      List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();

      eventually()
          .untilAsserted(
              () -> {
                if (count(messaging, "publisher.queued") < RATE) {
                  futures.addAll(publish(unlimited, "hasty" + futures.size(), RATE));
                }
                assertThat(messaging.health().findings())
                    .filteredOn(each -> each.code().equals("publishing-throttled"))
                    .anyMatch(each -> each.problem().contains("has delayed publishing"));
              });
      assertThat(outcomes(futures)).extracting(PublishOutcome::kind).containsOnly(Kind.CONFIRMED);
      assertThat(stored(node, topic)).hasSize(RATE + futures.size()).doesNotHaveDuplicates();
    }
  }

  private static PulsarPublisherBuilder<byte[]> unbatched(PulsarMessaging messaging, String topic) {
    return messaging
        .publisher(topic)
        .timeout(TIMEOUT)
        .configureProducer(p -> p.enableBatching(false));
  }

  @Test
  void keys_haveTheSamePartitionAsWithPulsarsProducer(PulsarNode node) throws Exception {
    String topic = topic("partitions");
    node.rest().createPartitionedTopic(topic, 3);
    RateLimit limit = RateLimit.messagesPerSecond(2_000).perPartition();
    Map<Integer, Long> byPartition = new HashMap<>();
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        Producer<byte[]> plain =
            BrokerFixture.pulsarClient(node).newProducer().topic(topic).create()) {
      Publisher<byte[]> publisher = messaging.publisher(topic).rateLimit(limit).open();
      List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
      for (int i = 0; i < 60; i++) {
        futures.add(publisher.publishAsync(Message.builder(new byte[1]).key("key-" + i).build()));
      }
      for (int i = 0; i < 60; i++) {
        Confirmed floatvalveReceipt = (Confirmed) outcome(futures.get(i));
        MessageIdAdv pulsarId = (MessageIdAdv) plain.newMessage().key("key-" + i).send();
        assertThat(
                ((MessageIdAdv) Objects.requireNonNull(floatvalveReceipt.messageId()))
                    .getPartitionIndex())
            .isEqualTo(pulsarId.getPartitionIndex());
        byPartition.merge(pulsarId.getPartitionIndex(), 1L, Long::sum);
      }
    }
    assertThat(byPartition).hasSize(3);
  }

  /**
   * The broker stops reading from the connection of a throttled publisher. So consumers must send
   * their permits and acknowledgements on another connection.
   */
  @Test
  void publishersAndConsumers_useSeparateConnections(PulsarNode node) throws Exception {
    String topic = topic("apart");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      from(messaging, topic).start(delivery -> {});
      Publisher<byte[]> publisher = messaging.publisher(topic).open();
      assertThat(outcome(publisher.publishAsync(text("m"))).kind()).isEqualTo(Kind.CONFIRMED);

      String stats = node.rest().send("GET", "persistent/public/default/" + topic + "/stats", "");

      Matcher addresses = Pattern.compile("\"address\"\\s*:\\s*\"([^\"]+)\"").matcher(stats);
      assertThat(addresses.results().map(each -> each.group(1)))
          .as("addresses of one publisher and one consumer")
          .hasSize(2)
          .doesNotHaveDuplicates();
    }
  }

  private static long pausesOfTheBroker(PulsarNode node, String topic) {
    return node.rest().topicStats(topic).number("publishRateLimitedTimes");
  }

  @Test
  void close_sendsQueuedAndBatchedMessages(PulsarNode node) throws Exception {
    String topic = newTopic(node, "close");
    List<CompletableFuture<PublishOutcome>> futures;
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(p -> p.batchingMaxPublishDelay(100, TimeUnit.MILLISECONDS))
              .open();
      futures = publish(publisher, "m", 100);
      assertThat(messaging.close(TIMEOUT)).isTrue();
    }

    assertThat(outcomes(futures)).allMatch(outcome -> outcome.kind() == Kind.CONFIRMED);
    assertThat(stored(node, topic)).hasSize(100);
  }

  @Test
  void delayOfZero_doesNotPreventBatching(PulsarNode node) throws Exception {
    String topic = newTopic(node, "delay");
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(p -> p.batchingMaxPublishDelay(100, TimeUnit.MILLISECONDS))
              .open();
      List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
      for (int i = 0; i < 16; i++) { // a new publisher sends that many without a confirm
        Duration none = i % 2 == 0 ? Duration.ZERO : Duration.ofSeconds(-1);
        futures.add(
            publisher.publishAsync(Message.builder(new byte[10]).deliverAfter(none).build()));
      }
      CompletableFuture<Void> all =
          CompletableFuture.allOf(futures.toArray(CompletableFuture[]::new));
      all.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      assertThat(entries(node, topic)).isLessThanOrEqualTo(4); // usually two

      long before = entries(node, topic);
      for (int i = 0; i < 3; i++) {
        var delayed = Message.builder(new byte[10]).deliverAfter(Duration.ofSeconds(1)).build();
        assertThat(outcome(publisher.publishAsync(delayed)).kind()).isEqualTo(Kind.CONFIRMED);
      }
      assertThat(entries(node, topic)).isEqualTo(before + 3);
    }
  }

  private static long entries(PulsarNode node, String topic) {
    String stats =
        node.rest().send("GET", "persistent/public/default/" + topic + "/internalStats", "");
    return Long.parseLong(stats.replaceAll("(?s).*\"entriesAddedCounter\"\\s*:\\s*(\\d+).*", "$1"));
  }

  @Test
  void blockingPublish_doesNotWaitForTheBatchingDelay(PulsarNode node) throws Exception {
    String topic = newTopic(node, "batching-delay");
    Duration batchingDelay = Duration.ofMillis(100);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher =
          messaging
              .publisher(topic)
              .configureProducer(
                  p ->
                      p.batchingMaxPublishDelay(batchingDelay.toMillis(), TimeUnit.MILLISECONDS)
                          .batchingMaxBytes(1_024))
              .open();
      Duration waited = batchingDelay;
      Duration large = batchingDelay;
      long deadline = System.nanoTime() + TIMEOUT.toNanos();
      // On a busy machine, a single message can be slow. So the test uses the shortest latency of
      // several attempts.
      while ((exceedsHalf(waited, batchingDelay) || exceedsHalf(large, batchingDelay))
          && System.nanoTime() < deadline) {
        var unused = publish(publisher, "m", 2);
        long start = System.nanoTime();
        assertThat(outcome(publisher.publishAsync(text("third"))).kind()).isEqualTo(Kind.CONFIRMED);
        waited = shorter(waited, Duration.ofNanos(System.nanoTime() - start));
        start = System.nanoTime();
        var future = publisher.publishAsync(Message.of(new byte[2_048]));
        // not future.get(), which sends the batch immediately
        eventually().atMost(TIMEOUT).pollInterval(Duration.ofMillis(1)).until(future::isDone);
        large = shorter(large, Duration.ofNanos(System.nanoTime() - start));
      }

      assertThat(waited).as("latency of a blocking publish").isLessThan(batchingDelay.dividedBy(2));
      assertThat(large)
          .as("latency of a message larger than a batch")
          .isLessThan(batchingDelay.dividedBy(2));
    }
  }

  private static boolean exceedsHalf(Duration latency, Duration batchingDelay) {
    return latency.compareTo(batchingDelay.dividedBy(2)) >= 0;
  }

  private static Duration shorter(Duration one, Duration other) {
    return one.compareTo(other) <= 0 ? one : other;
  }
}
