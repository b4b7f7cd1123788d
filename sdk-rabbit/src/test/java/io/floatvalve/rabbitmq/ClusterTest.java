package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.newName;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.floatvalve.Codec;
import io.floatvalve.Event;
import io.floatvalve.Health;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Checks what happens if one node of a cluster stops, and the application uses another node.
 *
 * <p>RabbitMQ 3.13.7 does not promptly cancel the consumers of a classic queue whose node has
 * crashed. They continue when it returns. Health can lack {@code retries-not-read} meanwhile, so
 * one test fails on that version.
 */
@NeedsRabbit
class ClusterTest {
  private static final int MESSAGES = 50;

  private static List<RabbitNode> nodes = List.of();

  private final RabbitNode stopped = nodes.get(0);
  private final RabbitNode used = nodes.get(1);

  @BeforeAll
  static void startNodes() {
    nodes = RabbitNode.startCluster(3);
  }

  @AfterAll
  static void closeNodes() {
    nodes.forEach(RabbitNode::close);
  }

  @Test
  void consumer_canStart_whileTheNodeOfItsQueueIsStopped() throws Exception {
    Set<String> handled = ConcurrentHashMap.newKeySet();
    try (ConsumerFixture fixture = new ConsumerFixture(stopped);
        RabbitMessaging messaging = watch(RabbitMessaging.create(used.uri()))) {
      String queue = fixture.queue("classic");
      fixture.publish(queue, 0, 1);
      stopped.stop();
      try {
        messaging.declare(queue);
        messaging.consumer(queue, Codec.text()).start(d -> handled.add(d.value()));
      } finally {
        stopped.restart();
      }
      eventually().until(() -> handled.contains("0"));
    }
  }

  @Test
  void streamWithoutAReplicaOnThisNode_doesNotFailTheStart() throws Exception {
    try (ConsumerFixture fixture = new ConsumerFixture(used);
        ConsumerFixture other = new ConsumerFixture(stopped)) {
      String stream = other.queue("stream", Map.of("x-initial-cluster-size", 1));
      eventually().ignoreExceptions().until(() -> fixture.consumers(stream) == 0);

      var consumer = fixture.messaging.consumer(stream).streamOffset("next").start(d -> {});

      eventually()
          .untilAsserted(() -> assertThat(fixture.messaging.explain()).contains("running replica"));
      consumer.close();
      other.delete(stream);
    }
  }

  @Test
  void retries_areNotDuplicated_ifTheNodeOfTheRetryQueueRestarts() throws Exception {
    Set<String> failed = ConcurrentHashMap.newKeySet();
    Map<String, Integer> retried = new ConcurrentHashMap<>();
    try (ConsumerFixture fixture = new ConsumerFixture(used);
        ConsumerFixture other = new ConsumerFixture(stopped);
        RabbitMessaging messaging = watch(RabbitMessaging.create(used.uri()))) {
      String queue = fixture.queue("classic");
      String retryQueue = queue + ".retry";
      other.declare(retryQueue, "classic", Map.of("x-overflow", "reject-publish"));
      fixture.publish(queue, 0, MESSAGES);
      messaging
          .consumer(queue, Codec.text())
          .retryDelays(Duration.ofSeconds(20))
          .start(
              d -> {
                if (d.attempt() == 1) {
                  failed.add(d.value());
                  throw new IllegalStateException("fails once");
                }
                retried.merge(d.value(), 1, Integer::sum);
              });
      eventually().until(() -> failed.size() == MESSAGES);
      // A copy that is not confirmed yet may be stored twice.
      eventually().until(() -> count(messaging, "consumer.messages", "retried") == MESSAGES);
      stopped.stop();
      stopped.restart();
      eventually().until(() -> retried.size() == MESSAGES);
      assertThat(messaging.close(TIMEOUT)).isTrue();

      assertThat(retried.values()).containsOnly(1);
      assertThat(fixture.ready(retryQueue)).isZero();
    }
  }

  /** The queue's member on the consumer's node sends the messages, and can be behind the leader. */
  @ParameterizedTest
  @CsvSource({"200,false,false", "8,false,false", "8,true,true"})
  void orderedConsumer_waitsForRequeuedMessages_whileItsQueueStalls(
      int messages, boolean singleActive, boolean leaderToo) throws Exception {
    assumeTrue(used.isAtLeast("4.2"), "the prefetch is constant before RabbitMQ 4.2");
    List<Integer> handled = new CopyOnWriteArrayList<>();
    try (ConsumerFixture fixture = new ConsumerFixture(stopped);
        FaultProxy proxy = used.openProxy()) {
      // On 4.3, a single active consumer keeps its prefetch.
      boolean single = singleActive && !used.isAtLeast("4.3");
      String queue = fixture.queue("quorum", Map.of("x-single-active-consumer", single));
      fixture.publish(queue, 0, messages);
      PlainQuorumConsumer.read(fixture, queue, messages);
      PlainQuorumConsumer.read(fixture, queue, 3); // which puts these behind the others
      AmqpTap tap = AmqpTap.on(proxy);
      AtomicBoolean followerStalled = new AtomicBoolean();
      AtomicBoolean leaderStalled = new AtomicBoolean(!leaderToo);
      proxy.tap(
          (connection, direction, bytes) -> {
            if (tap.methods("basic.qos").size() > 1 && !followerStalled.getAndSet(true)) {
              PlainQuorumConsumer.stall(used, queue, 3_000);
            }
            if (followerStalled.get() && hasAnsweredChange(tap) && !leaderStalled.getAndSet(true)) {
              PlainQuorumConsumer.stall(stopped, queue, 1_000);
            }
          });

      try (RabbitMessaging messaging = watch(ConsumerFixture.through(used, proxy).build())) {
        messaging
            .consumer(queue)
            .assumeSingleConsumer()
            .ordered()
            .start(delivery -> handled.add(ConsumerFixture.number(delivery)));
        eventually().until(() -> handled.size() >= messages);
      }

      assertThat(followerStalled).isTrue();
      assertThat(leaderStalled).isTrue();
      assertThat(handled).hasSize(messages).isSorted();
    }
  }

  private static boolean hasAnsweredChange(AmqpTap tap) {
    return tap.events().stream()
        .dropWhile(each -> !each.is("basic.cancel"))
        .anyMatch(each -> each.is("channel.flow-ok"));
  }

  /** One node is killed for all these tests. The last test starts it again. */
  @Nested
  @TestInstance(TestInstance.Lifecycle.PER_CLASS)
  @TestMethodOrder(MethodOrderer.OrderAnnotation.class)
  class KilledNode {
    private static final Duration SOON = Duration.ofSeconds(25);

    private final List<ConsumerFixture> services = new ArrayList<>();
    private final String lost = newName("lost");
    private final String healthy = newName("healthy");
    private final String logs = newName("logs");
    private final RabbitQueue temporary = RabbitQueue.temporary("logs").bind(logs, "first");
    private final Set<String> broadcasts = ConcurrentHashMap.newKeySet();
    private final Set<String> fromLost = ConcurrentHashMap.newKeySet();
    private ConsumerFixture plain;
    private ConsumerFixture subscriber;
    private Worker running;
    private Worker starting;

    /** Consumes a queue of a healthy node. Its failure queues are on the killed node. */
    private final class Worker {
      final ConsumerFixture service = service(used.uri());
      final String queue = plain.queue("classic");
      final Set<String> handled = ConcurrentHashMap.newKeySet();

      Worker() throws Exception {
        try (RabbitMessaging first = watch(RabbitMessaging.create(stopped.uri()))) {
          first.consumer(queue).deadLetter(queue + ".dead").start(d -> {});
        }
      }

      void start() {
        service
            .messaging
            .consumer(queue, Codec.text())
            .retryDelays(Duration.ofMillis(100))
            .maxAttempts(2)
            .deadLetter(queue + ".dead")
            .start(
                d -> {
                  int number = Integer.parseInt(d.value());
                  if (number < 0 || (number % 2 == 0 && d.attempt() == 1)) {
                    throw new IllegalStateException("fails");
                  }
                  handled.add(d.value());
                });
      }

      void assertHandlesAllGoodMessages() throws Exception {
        plain.publish(queue, -MESSAGES, MESSAGES);
        eventually().atMost(SOON).untilAsserted(() -> assertThat(handled).hasSize(MESSAGES));
        awaitFinding(service, "retries-not-read", queue + ".retry");
        awaitFinding(service, "dead-letters-refused", queue + ".dead");
        assertThat(service.messaging.health().status()).isEqualTo(Health.Status.DEGRADED);
      }
    }

    private ConsumerFixture service(String... uris) {
      ConsumerFixture service = new ConsumerFixture(used, RabbitMessaging.builder().uri(uris));
      services.add(service);
      return service;
    }

    @BeforeAll
    void killNode() throws Exception {
      plain = service(used.uri());
      plain.messaging.declare(RabbitQueue.quorum(healthy));
      try (ConsumerFixture other = new ConsumerFixture(stopped)) {
        other.declare(lost, "classic", Map.of());
        other.publish(lost, 0, 1);
      }
      starting = new Worker();
      running = new Worker();
      running.start();
      eventually().until(() -> plain.consumers(running.queue + ".retry") == 1);
      subscriber = service(stopped.uri(), used.uri());
      subscriber.messaging.declareExchange(logs, "direct");
      subscriber.messaging.declare(temporary);
      subscriber
          .messaging
          .consumer(temporary.name(), Codec.text())
          .start(d -> broadcasts.add(d.message().routingKey()));
      stopped.syncDeclarations();
      stopped.kill();
    }

    @AfterAll
    void closeServices() {
      if (!stopped.isRunning()) {
        stopped.restart();
      }
      services.forEach(ConsumerFixture::close);
    }

    private static Health.Finding awaitFinding(ConsumerFixture service, String code, String name) {
      return eventually()
          .alias(code + " for " + name)
          .atMost(SOON)
          .until(
              () ->
                  service.messaging.health().findings().stream()
                      .filter(f -> f.code().equals(code) && f.problem().contains("'" + name + "'"))
                      .findAny(),
              found -> found.isPresent())
          .orElseThrow();
    }

    @Test
    @Order(1)
    void itsDeclaredQueue_stopsNoOtherPublisherOrConsumer() {
      ConsumerFixture service = service(used.uri());
      String exchange = newName("exchange");
      Set<String> handled = ConcurrentHashMap.newKeySet();
      service.messaging.declareExchange(exchange, "direct");
      service.messaging.declare(RabbitQueue.classic(lost).bind(exchange, "lost"));
      service.messaging.declare(RabbitQueue.quorum(healthy).bind(exchange, "healthy"));
      service.messaging.consumer(healthy, Codec.text()).start(d -> handled.add(d.value()));
      var publisher = service.messaging.exchangePublisher(exchange, "healthy", Codec.text()).open();

      for (int i = 0; i < MESSAGES; i++) {
        publisher.publish("message " + i);
      }

      eventually().atMost(SOON).untilAsserted(() -> assertThat(handled).hasSize(MESSAGES));
      awaitFinding(service, "queue-unavailable", lost);
      assertThat(service.messaging.health().status()).isEqualTo(Health.Status.DEGRADED);
    }

    @Test
    @Order(2)
    void itsFailureQueues_doNotStopARunningConsumer() throws Exception {
      running.assertHandlesAllGoodMessages();
    }

    @Test
    @Order(3)
    void itsFailureQueues_doNotStopAStartingConsumer() throws Exception {
      starting.start();
      starting.assertHandlesAllGoodMessages();
    }

    @Test
    @Order(4)
    void itsTemporaryQueue_isReplaced_andKeepsItsName() {
      awaitBroadcast("first");

      subscriber.messaging.bind(temporary.name(), logs, "second");

      awaitBroadcast("second");
      assertThat(subscriber.messaging.readyMessages(temporary.name())).isNotNegative();
    }

    private void awaitBroadcast(String key) {
      eventually()
          .atMost(SOON)
          .until(
              () ->
                  plain.broker.withChannel(
                      c -> {
                        c.basicPublish(logs, key, null, new byte[0]);
                        return broadcasts.contains(key);
                      }));
    }

    @Test
    @Order(5)
    void consumerOfItsQueue_namesTheQueue_andClosesInTime() {
      ConsumerFixture service = service(used.uri());
      ConsumerFixture closed = new ConsumerFixture(used);
      service.messaging.consumer(lost, Codec.text()).start(d -> fromLost.add(d.value()));
      closed.messaging.declare(lost);

      Health.Finding finding = awaitFinding(service, "not-connected", lost);

      assertThat(finding.advice()).contains("node").doesNotContain("network");
      eventually().atMost(SOON).until(() -> closed.messaging.close(Duration.ofMinutes(1)));
    }

    @Test
    @Order(6)
    void itsReturn_endsAllFindings() {
      stopped.restart();

      for (ConsumerFixture each : services) {
        eventually()
            .untilAsserted(
                () ->
                    assertThat(each.messaging.health().findings())
                        .extracting(Health.Finding::code)
                        .doesNotContain(
                            "queue-unavailable",
                            "retries-not-read",
                            "dead-letters-refused",
                            "not-connected"));
      }
      eventually().until(() -> fromLost.contains("0"));
      for (Worker each : List.of(running, starting)) {
        eventually().until(() -> plain.ready(each.queue + ".dead") >= MESSAGES);
        assertThat(each.service.events)
            .extracting(Event::type)
            .doesNotContain(Event.Type.CONNECTION_LOST);
      }
    }
  }
}
