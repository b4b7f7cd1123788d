package io.floatvalve.pulsar;

import static io.floatvalve.pulsar.BrokerFixture.TIMEOUT;
import static io.floatvalve.pulsar.BrokerFixture.backlog;
import static io.floatvalve.pulsar.BrokerFixture.newTopic;
import static io.floatvalve.pulsar.BrokerFixture.numberOf;
import static io.floatvalve.pulsar.BrokerFixture.send;
import static io.floatvalve.pulsar.BrokerFixture.topic;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.internal.spi.Timeouts;
import io.floatvalve.testkit.FailureReport;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.PulsarLimits.Rate;
import io.floatvalve.testkit.PulsarNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.apache.pulsar.client.api.PulsarClient;
import org.apache.pulsar.client.api.Schema;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The broker has a quota, and the application does not know it. */
@NeedsPulsar(ownProcess = true)
@Timeout(240)
final class QuotaTest {
  private final Set<Health.Finding> findings = ConcurrentHashMap.newKeySet();

  @Test
  void retries_areStoredOnce(PulsarNode node) throws Exception {
    int first = 2_000;
    AtomicInteger sent = new AtomicInteger(first);
    String topic = topic("retries");
    send(node, topic, 0, first);
    node.rest().createTopic(topic + "-s-RETRY");
    node.rest().topicLimits(topic + "-s-RETRY").setPublishRate(Rate.ofMessages(100));
    Queue<Integer> succeeded = new ConcurrentLinkedQueue<>();
    try (PulsarMessaging messaging = withDefaultTimeouts(node)) {
      BrokerFixture.from(messaging, topic)
          .start(
              delivery -> {
                if (delivery.attempt() == 1) {
                  throw new IllegalStateException("caused by the test");
                }
                succeeded.add(numberOf(delivery));
              });

      watchUntil(
          messaging,
          () -> {
            if (!namesTheRateOf("retries") && sent.get() - succeeded.size() < first / 2) {
              send(node, topic, sent.get(), sent.addAndGet(200));
            }
            return Set.copyOf(succeeded).size() == sent.get();
          });
      eventually().until(() -> backlog(node, topic + "-s-RETRY") == 0);
    }

    assertThat(succeeded).hasSize(sent.get());
    assertThat(node.rest().topicStats(topic + "-s-RETRY").number("msgInCounter"))
        .isEqualTo(sent.get());
    assertThat(findings)
        .anyMatch(each -> isThrottled(each) && each.problem().contains("rate of retries"));
  }

  @Test
  void deadLetters_areStoredOnce(PulsarNode node) throws Exception {
    AtomicInteger sent = new AtomicInteger(800);
    String topic = topic("letters");
    send(node, topic, 0, sent.get());
    node.rest().createTopic(topic + "-dead");
    node.rest().topicLimits(topic + "-dead").setPublishRate(Rate.ofMessages(40));
    try (PulsarMessaging messaging = withDefaultTimeouts(node)) {
      BrokerFixture.from(messaging, topic)
          .deadLetter(topic + "-dead")
          .start(each -> each.deadLetter("bad"));

      watchUntil(
          messaging,
          () -> {
            if (!namesTheRateOf("dead letters") && backlog(node, topic) < 400) {
              send(node, topic, sent.get(), sent.addAndGet(100));
            }
            return backlog(node, topic) == 0;
          });
    }

    assertThat(backlog(node, topic + "-dead")).isEqualTo(sent.get());
    assertThat(findings)
        .anyMatch(each -> isThrottled(each) && each.problem().contains("rate of dead letters"));
  }

  @Test
  void loop_slowsDownToALimitInBytes_andNamesIt(PulsarNode node) throws Exception {
    String topic = topic("bytes");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setPublishRate(Rate.ofBytes(1_000_000));
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      Publisher<byte[]> publisher = messaging.publisher(topic).open();

      var loop = CompletableFuture.supplyAsync(() -> publish(publisher, 700, 50_000));
      watchUntil(messaging, loop::isDone);

      assertThat(loop.join()).containsOnly(Kind.CONFIRMED);
    }

    assertThat(findings)
        .isNotEmpty()
        .allMatch(each -> isThrottled(each) && each.advice().contains("RateLimit.bytesPerSecond("));
  }

  @Test
  void throttledPublisher_doesNotDelayItsNeighbours(PulsarNode node) throws Exception {
    String topic = topic("throttled");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setPublishRate(Rate.ofBytes(1_000));
    PulsarMessaging messaging = BrokerFixture.messaging(node);
    try {
      Publisher<byte[]> throttled = messaging.publisher(topic).open();
      var others =
          Stream.generate(() -> messaging.publisher(newTopic(node, "other")).open())
              .limit(3)
              .toList();
      throttled.publish(new byte[1_000_000]);
      var waiting = throttled.publishAsync(new byte[1]);

      var neighbours = others.stream().map(each -> each.publishAsync(new byte[1])).toList();

      eventually().until(() -> neighbours.stream().allMatch(QuotaTest::isConfirmed));
      assertThat(isConfirmed(waiting)).isFalse();
    } finally {
      messaging.close(Duration.ZERO);
    }
  }

  @Test
  void dispatchRate_isNamed_withoutTheAdminApi(PulsarNode node) throws Exception {
    String topic = topic("dispatch");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setDispatchRate(Rate.ofMessages(50));
    send(node, topic, 0, 3_000);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node)) {
      BrokerFixture.from(messaging, topic).start(delivery -> {});

      watchUntil(messaging, () -> !findings.isEmpty());
    }

    assertThat(findings).map(Health.Finding::code).containsOnly("delivery-throttled");
  }

  @Test
  void farAway_aDispatchRateIsNamed_butALowPrefetchIsNotTakenForOne(PulsarNode node)
      throws Exception {
    String limited = topic("limited");
    String free = topic("free");
    node.rest().createTopic(limited);
    node.rest().topicLimits(limited).setDispatchRate(Rate.ofMessages(50));
    send(node, limited, 0, 3_000);
    send(node, free, 0, 3_000);
    AtomicInteger handled = new AtomicInteger();
    try (FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      proxy.delay(FaultProxy.Direction.FROM_BROKER, Duration.ofMillis(500));
      // This far away, a pause is evidence only while the unused prefetch is above two bursts. An
      // adaptive prefetch can settle too low for that.
      BrokerFixture.from(messaging, limited).prefetch(1_000).start(delivery -> {});
      BrokerFixture.from(messaging, free).prefetch(20).start(delivery -> handled.incrementAndGet());

      watchUntil(messaging, () -> !findings.isEmpty() && handled.get() > 500);
    }

    assertThat(findings).map(Health.Finding::code).containsOnly("delivery-throttled");
    assertThat(findings).allMatch(each -> each.source().contains("limited"));
    assertThat(findings).allMatch(each -> each.problem().contains("or is overloaded"));
  }

  @Test
  void retriesBetweenTheMessagesOfOneOldBatch_areNotTakenForADispatchRate(PulsarNode node)
      throws Exception {
    String topic = topic("batch");
    AtomicInteger calls = new AtomicInteger();
    try (PulsarClient client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build();
        FaultProxy proxy = node.openProxy();
        PulsarMessaging messaging = BrokerFixture.messaging(proxy)) {
      BrokerFixture.from(messaging, topic)
          .rateLimit(RateLimit.messagesPerSecond(4))
          .retryDelays(Duration.ofMillis(100))
          .start(
              delivery -> {
                if (calls.incrementAndGet() % 10 == 0) {
                  throw new IllegalStateException("caused by the test");
                }
              });
      var producer =
          client.newProducer().topic(topic).batchingMaxPublishDelay(1, TimeUnit.HOURS).create();
      var unused = Stream.generate(() -> producer.sendAsync(new byte[1])).limit(200).toList();

      proxy.stall();
      producer.flush();
      Thread.sleep(1_500); // a quota holds back messages for about this long
      proxy.unstall();
      watchUntil(messaging, () -> calls.get() > 70);
    }

    assertThat(findings).map(Health.Finding::code).doesNotContain("delivery-throttled");
  }

  /** The confirm window and the simulated broker rely on this. */
  @Test
  void burstOfAPlainClient_isConfirmedAtOnce_andThenItsConnectionPauses(PulsarNode node)
      throws Exception {
    String topic = topic("burst");
    node.rest().createTopic(topic);
    node.rest().topicLimits(topic).setPublishRate(Rate.ofMessages(1));
    try (PulsarClient client = PulsarClient.builder().serviceUrl(node.serviceUrl()).build()) {
      var limited =
          client.newProducer().topic(topic).batchingMaxPublishDelay(1, TimeUnit.HOURS).create();
      var neighbour = client.newProducer().topic(topic("neighbour")).create();
      var burst = Stream.generate(() -> limited.sendAsync(new byte[1])).limit(900).toList();

      limited.flush();

      assertThat(burst).allMatch(each -> each.join() != null);
      var next = neighbour.sendAsync(new byte[1]);
      eventually().during(Duration.ofSeconds(2)).until(() -> !next.isDone());
      client.shutdown(); // closing would wait for the broker
    }
  }

  @Test
  void deadLettersOfManyPartitions_needOneProducerForEachSchema(PulsarNode node) throws Exception {
    String topic = topic("partitions");
    node.rest().createPartitionedTopic(topic, 32);
    try (PulsarMessaging messaging = BrokerFixture.messaging(node);
        var producer =
            BrokerFixture.pulsarClient(node)
                .newProducer(Schema.STRING)
                .topic(topic)
                .enableBatching(false)
                .create()) {
      BrokerFixture.from(messaging, topic)
          .deadLetter(topic + "-dead")
          .start(each -> each.deadLetter("bad"));
      for (int i = 0; i < 64; i++) {
        producer.send("order");
      }

      eventually().ignoreExceptions().until(() -> backlog(node, topic + "-dead") == 64);

      assertThat(node.rest().topicStats(topic + "-dead").size("publishers")).isOne();
    }
  }

  private static PulsarMessaging withDefaultTimeouts(PulsarNode node) {
    return FailureReport.watch(
        ((MessagingBuilder) BrokerFixture.builder(node.serviceUrl()))
            .timeouts(Timeouts.DEFAULTS)
            .build());
  }

  private static List<Kind> publish(Publisher<byte[]> publisher, int messages, int size) {
    List<CompletableFuture<PublishOutcome>> outcomes = new ArrayList<>();
    for (int i = 0; i < messages; i++) {
      outcomes.add(publisher.publishAsync(new byte[size]));
    }
    return outcomes.stream().map(each -> each.join().kind()).toList();
  }

  private void watchUntil(Messaging messaging, Callable<Boolean> done) {
    eventually()
        .atMost(TIMEOUT.multipliedBy(2))
        .until(
            () -> {
              findings.addAll(messaging.health().findings());
              return done.call();
            });
  }

  /** The finding needs some seconds of a steady rate, which can take long on a busy machine. */
  private boolean namesTheRateOf(String what) {
    return findings.stream()
        .anyMatch(each -> isThrottled(each) && each.problem().contains("rate of " + what));
  }

  private static boolean isConfirmed(CompletableFuture<PublishOutcome> outcome) {
    return outcome.getNow(null) instanceof PublishOutcome.Confirmed;
  }

  private static boolean isThrottled(Health.Finding finding) {
    return finding.code().equals("publishing-throttled");
  }
}
