package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.BuiltinExchangeType;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Event;
import io.floatvalve.Message;
import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Confirmed;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.PublishOutcome.NotSent;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Returned;
import io.floatvalve.PublishOutcome.Unknown;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.health.PublisherFinding;
import io.floatvalve.internal.publish.PublisherEngine;
import io.floatvalve.internal.publish.PublisherSettings;
import io.floatvalve.internal.publish.PublisherStatus;
import io.floatvalve.internal.spi.Address;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.FaultProxy.Cut;
import io.floatvalve.testkit.FaultProxy.Direction;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Problems that other applications had when they published to RabbitMQ. */
@NeedsRabbit
@Timeout(120)
class PublisherIncidentsTest {
  private final RabbitNode node = RabbitNode.shared();
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final List<AutoCloseable> open = new ArrayList<>();
  private Connection connection;
  private Channel admin;

  @BeforeEach
  void connectToBroker() throws Exception {
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    factory.setAutomaticRecoveryEnabled(false);
    connection = factory.newConnection();
    admin = connection.createChannel();
  }

  @AfterEach
  void closeConnections() throws Exception {
    for (AutoCloseable each : open) {
      each.close();
    }
    connection.close();
  }

  private Engine messaging() {
    return messaging(node.uri());
  }

  private Engine messaging(String uri) {
    Engine messaging = Engine.create(RabbitBroker.connect(uri), events::add);
    open.add(0, messaging);
    return messaging;
  }

  private FaultProxy proxy() throws IOException {
    FaultProxy proxy = FaultProxy.to(node.host(), node.port());
    open.add(proxy);
    return proxy;
  }

  private String through(FaultProxy proxy) {
    return node.uri().replace(":" + node.port(), ":" + proxy.port());
  }

  private String queue(String name, Map<String, Object> arguments) throws IOException {
    admin.queueDelete(name);
    admin.queueDeclare(name, true, false, false, arguments);
    return name;
  }

  private String queue(String name) throws IOException {
    return queue(name, Map.of());
  }

  private long depth(String queue) throws IOException {
    return admin.messageCount(queue);
  }

  private static PublisherSettings to(String queue) {
    return PublisherSettings.to(Address.queue(queue));
  }

  private static Message text(String text) {
    return Message.of(text.getBytes(StandardCharsets.UTF_8));
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(30, TimeUnit.SECONDS);
  }

  @Test
  void confirmsAndReturns_matchTheirMessages() throws Exception {
    queue("out-of-order");
    PublisherEngine publisher =
        messaging().publisher(PublisherSettings.to(Address.exchange("", "out-of-order")));
    List<Message> messages = new ArrayList<>();
    for (int i = 1; i <= 40; i++) {
      messages.add(
          i % 4 == 0
              ? text("m" + i).toBuilder().routingKey("out-of-order-missing").build()
              : text("m" + i));
    }

    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    messages.forEach(message -> futures.add(publisher.publish(message)));

    for (int i = 0; i < 40; i++) {
      Message message = messages.get(i);
      PublishOutcome expected =
          (i + 1) % 4 == 0
              ? new Returned(message, "312 NO_ROUTE: no queue 'out-of-order-missing'")
              : new Confirmed();
      assertThat(outcome(futures.get(i))).isEqualTo(expected);
    }
    assertThat(publisher.status().inFlight()).isZero();
    assertThat(publisher.status().answersForUnknownMessages()).isZero();
    assertThat(depth("out-of-order")).isEqualTo(30);
  }

  @Test
  @Tag("slow")
  void publisherSharedByThreads_confirmsEachMessage() throws Exception {
    queue("many-threads");
    PublisherEngine publisher =
        messaging().publisher(to("many-threads").withMaxInFlight(500).withMaxQueued(1_000));
    AtomicInteger confirmed = new AtomicInteger();
    AtomicInteger others = new AtomicInteger();
    List<Thread> threads = new ArrayList<>();
    for (int t = 0; t < 2; t++) {
      Thread thread =
          new Thread(
              () -> {
                Message message = Message.builder(new byte[10]).persistent(false).build();
                for (int i = 0; i < 20_000; i++) {
                  publisher
                      .publish(message)
                      .thenAccept(
                          o -> {
                            (o instanceof Confirmed ? confirmed : others).incrementAndGet();
                          });
                }
              });
      thread.start();
      threads.add(thread);
    }
    for (Thread thread : threads) {
      thread.join();
    }

    assertThat(publisher.flush(Duration.ofSeconds(60))).isZero();
    await().until(() -> confirmed.get() + others.get() == 40_000);
    assertThat(others).hasValue(0);
    assertThat(depth("many-threads")).isEqualTo(40_000);
  }

  @Test
  void outcomeIsUnknown_ifTheConnectionIsLostBeforeTheConfirm() throws Exception {
    queue("reconnect");
    FaultProxy proxy = proxy();
    PublisherEngine publisher = messaging(through(proxy)).publisher(to("reconnect"));
    outcome(publisher.publish(text("first")));
    proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<PublishOutcome>> oldMessages = new ArrayList<>();
    for (int i = 1; i <= 5; i++) {
      oldMessages.add(publisher.publish(text("old" + i)));
    }
    await().until(() -> depth("reconnect") == 6);

    proxy.cut(Cut.RESET);
    proxy.unstall();
    // The test waits for the new channel. Otherwise, the next messages could be written to the lost
    // connection.
    await().until(() -> publisher.status().reopened() == 1);
    List<CompletableFuture<PublishOutcome>> newMessages = new ArrayList<>();
    for (int i = 1; i <= 3; i++) {
      newMessages.add(publisher.publish(text("new" + i)));
    }

    for (var each : oldMessages) {
      assertThat(outcome(each))
          .isInstanceOfSatisfying(
              Unknown.class, u -> assertThat(u.reason()).isEqualTo(Reason.CONNECTION_LOST));
    }
    for (int i = 0; i < 3; i++) {
      assertThat(outcome(newMessages.get(i))).isEqualTo(new Confirmed());
    }
    assertThat(depth("reconnect")).isEqualTo(9);
  }

  @Test
  @Tag("slow")
  void flush_returns_whileOtherThreadsPublish() throws Exception {
    queue("busy");
    PublisherEngine publisher = messaging().publisher(to("busy"));
    AtomicBoolean stop = new AtomicBoolean();
    List<Thread> busy = new ArrayList<>();
    for (int t = 0; t < 4; t++) {
      Thread thread =
          new Thread(
              () -> {
                Message message = Message.builder(new byte[100]).persistent(false).build();
                while (!stop.get()) {
                  publisher.publish(message);
                }
              });
      thread.start();
      busy.add(thread);
    }
    try {
      for (int i = 0; i < 20; i++) {
        CompletableFuture<PublishOutcome> future = publisher.publish(text("own"));
        assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
        // `flush` does not wait for messages that are published after its call.
        assertThat(publisher.flush(Duration.ofSeconds(30))).isZero();
      }
    } finally {
      stop.set(true);
      for (Thread thread : busy) {
        thread.join();
      }
    }
  }

  @Test
  void completionCallback_mayPublishAndWait() throws Exception {
    queue("callback");
    Engine messaging = messaging();
    PublisherEngine publisher = messaging.publisher(to("callback"));
    CompletableFuture<String> nested =
        publisher
            .publish(text("outer"))
            .thenApply(
                o -> {
                  PublishOutcome inner = publisher.publish(text("inner")).join();
                  try (PublisherEngine second = messaging.publisher(to("callback"))) {
                    return o.kind()
                        + " "
                        + inner.kind()
                        + " "
                        + second.publish(text("third")).join().kind();
                  }
                });

    assertThat(nested.get(30, TimeUnit.SECONDS)).isEqualTo("CONFIRMED CONFIRMED CONFIRMED");
    assertThat(depth("callback")).isEqualTo(3);
  }

  @Test
  @Tag("slow")
  void publishing_continuesWhenItsDeletedExchangeIsCreatedAgain() throws Exception {
    queue("deleted-exchange");
    admin.exchangeDeclare("deleted-exchange-x", "fanout");
    admin.queueBind("deleted-exchange", "deleted-exchange-x", "");
    PublisherEngine publisher =
        messaging()
            .publisher(
                PublisherSettings.to(Address.exchange("deleted-exchange-x", ""))
                    .withMaxInFlight(2_000));
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 1; i <= 2_000; i++) {
      if (i == 1_000) {
        admin.exchangeDelete("deleted-exchange-x");
      }
      futures.add(publisher.publish(text("m" + i)));
    }
    await().until(() -> futures.stream().anyMatch(CompletableFuture::isDone));
    admin.exchangeDeclare("deleted-exchange-x", "fanout");
    admin.queueBind("deleted-exchange", "deleted-exchange-x", "");
    List<PublishOutcome> outcomes = new ArrayList<>();
    for (var future : futures) {
      outcomes.add(outcome(future));
    }

    for (int i = 0; i < 10; i++) {
      assertThat(outcome(publisher.publish(text("later")))).isEqualTo(new Confirmed());
    }
    assertThat(outcomes)
        .filteredOn(o -> o instanceof Unknown)
        .isNotEmpty()
        .allSatisfy(
            o -> assertThat(((Unknown) o).detail()).contains("404").contains("deleted-exchange-x"));
    Set<String> stored = drainTexts("deleted-exchange");
    for (int i = 0; i < 2_000; i++) {
      if (outcomes.get(i).kind() == Kind.CONFIRMED) {
        assertThat(stored).contains("m" + (i + 1));
      }
    }
  }

  private Set<String> drainTexts(String queue) throws IOException {
    Set<String> texts = new HashSet<>();
    for (var got = admin.basicGet(queue, true); got != null; got = admin.basicGet(queue, true)) {
      texts.add(new String(got.getBody(), StandardCharsets.UTF_8));
    }
    return texts;
  }

  @Test
  void nackedMessage_canBeResentWithTheSameId() throws Exception {
    queue("fanout-full", Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
    queue("fanout-ok");
    admin.exchangeDeclare("fanout", BuiltinExchangeType.FANOUT);
    admin.queueBind("fanout-full", "fanout", "");
    admin.queueBind("fanout-ok", "fanout", "");
    admin.basicPublish("", "fanout-full", new AMQP.BasicProperties(), new byte[1]);
    await().until(() -> depth("fanout-full") == 1);
    PublisherSettings settings = PublisherSettings.to(Address.exchange("fanout", ""));
    PublisherEngine publisher =
        messaging()
            .publisher(settings.withResendUnconfirmed(true).withTimeout(Duration.ofSeconds(1)));

    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      futures.add(publisher.publish(Message.builder(new byte[1]).messageId("id" + i).build()));
    }

    for (var future : futures) {
      assertThat(outcome(future)).isInstanceOf(Nacked.class);
    }
    List<String> ids = new ArrayList<>();
    for (var got = admin.basicGet("fanout-ok", true);
        got != null;
        got = admin.basicGet("fanout-ok", true)) {
      ids.add(got.getProps().getMessageId());
    }
    assertThat(ids).hasSizeGreaterThan(10);
    assertThat(new HashSet<>(ids)).hasSize(10).allMatch(id -> id.matches("id[0-9]"));
    assertThat(depth("fanout-full")).isEqualTo(1);
  }

  @Test
  void nackedMessage_isNotResentByDefault() throws Exception {
    queue("fanout-never", Map.of("x-max-length", 1, "x-overflow", "reject-publish"));
    PublisherEngine publisher = messaging().publisher(to("fanout-never"));
    assertThat(outcome(publisher.publish(text("first"))).kind()).isEqualTo(Kind.CONFIRMED);

    PublishOutcome refused = outcome(publisher.publish(text("second")));

    assertThat(refused.kind()).isEqualTo(Kind.NACKED);
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  void memoryAlarm_doesNotBlockANonBlockingPublisher() throws Exception {
    queue("alarm");
    Engine messaging = messaging();
    PublisherEngine a =
        messaging.publisher(to("alarm").withMaxInFlight(200).withBlockIfQueueFull(false));
    PublisherEngine b = messaging.publisher(to("alarm"));
    outcome(b.publish(text("b0")));
    List<CompletableFuture<PublishOutcome>> futures = new CopyOnWriteArrayList<>();
    Message kilobyte = Message.of(new byte[1_000]);
    node.setMemoryAlarm(true);
    CompletableFuture<PublishOutcome> waiting;
    try {
      await() // the alarm is raised with a delay, and the broker reports it only after a publish
          .atMost(30, TimeUnit.SECONDS)
          .until(
              () -> {
                futures.add(a.publish(kilobyte));
                return a.status().state() == PublisherStatus.State.BLOCKED;
              });
      Thread publishing =
          new Thread(
              () -> {
                CompletableFuture<PublishOutcome> last;
                do { // until the send queue is full
                  last = a.publish(kilobyte);
                  futures.add(last);
                } while (!last.isDone());
              });
      publishing.start();
      waiting = b.publish(text("b1"));
      publishing.join(30_000);
      assertThat(publishing.isAlive()).as("whether publish() still blocks its caller").isFalse();
      assertThat(a.status().inFlight()).isLessThanOrEqualTo(200);
      assertThat(a.status().flowReason()).contains("memory");
      assertThat(a.explain().findings().get(0))
          .isInstanceOfSatisfying(
              PublisherFinding.ConnectionBlocked.class,
              blocked -> {
                assertThat(blocked.what()).contains("has blocked the connection", "memory");
                assertThat(blocked.since()).isPositive();
              });
      await()
          .until(
              () ->
                  events.stream()
                      .anyMatch(
                          e ->
                              e.type() == Event.Type.CONNECTION_BLOCKED
                                  && e.text().contains("memory")));

      long start = System.nanoTime();
      boolean complete = a.closeWithin(Duration.ofSeconds(2));
      assertThat(complete).isFalse();

      assertThat(Duration.ofNanos(System.nanoTime() - start))
          .isBetween(Duration.ofMillis(1_900), Duration.ofSeconds(20));
      assertThat(waiting).isNotDone();
    } finally {
      node.setMemoryAlarm(false);
    }
    await()
        .atMost(30, TimeUnit.SECONDS)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> b.status().flow() != PublisherStatus.Flow.BLOCKED);
    assertThat(outcome(waiting).kind()).isEqualTo(Kind.CONFIRMED);
    for (var future : futures) {
      assertThat(outcome(future).kind()).isIn(Kind.CONFIRMED, Kind.UNKNOWN, Kind.NOT_SENT);
    }
    assertThat(futures)
        .anyMatch(
            f ->
                f.join() instanceof NotSent refused
                    && refused.detail().contains("blocks the connection"));
  }

  @Test
  void missingConfirm_isReportedAsTimeout() throws Exception {
    queue("no-confirm");
    FaultProxy proxy = proxy();
    PublisherEngine publisher =
        messaging(through(proxy))
            .publisher(to("no-confirm").withMaxInFlight(100).withTimeout(Duration.ofSeconds(3)));
    outcome(publisher.publish(text("first")));
    int messages = 20;
    List<Duration> latencies = new ArrayList<>();
    proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<Duration>> futures = new ArrayList<>();
    for (int i = 0; i < messages; i++) {
      long start = System.nanoTime();
      futures.add(
          publisher
              .publish(text("m" + i))
              .thenApply(
                  o -> {
                    assertThat(o)
                        .isInstanceOfSatisfying(
                            Unknown.class,
                            u -> {
                              assertThat(u.reason()).isEqualTo(Reason.TIMEOUT);
                              assertThat(u.detail()).contains("no confirm within PT3S");
                            });
                    return Duration.ofNanos(System.nanoTime() - start);
                  }));
    }
    for (var future : futures) {
      latencies.add(future.get(20, TimeUnit.SECONDS));
    }
    // The messages stay in flight until the publisher replaces the channel, which happens 3 s after
    // the timeout.
    assertThat(publisher.status().inFlight()).as("messages in flight").isEqualTo(messages);
    assertThat(publisher.status().oldestInFlight()).isGreaterThan(Duration.ofMillis(2_900));
    assertThat(publisher.explain().findings().get(0))
        .isInstanceOfSatisfying(
            PublisherFinding.BrokerSilent.class,
            silent -> {
              assertThat(silent.silentFor()).isGreaterThan(Duration.ofSeconds(1));
              assertThat(silent.inFlight()).isEqualTo(messages);
            });
    proxy.unstall();
    await().until(() -> publisher.status().inFlight() == 0);

    assertThat(latencies).hasSize(messages).allMatch(end -> end.toMillis() > 2_900);
    assertThat(publisher.status().lateConfirms()).isGreaterThanOrEqualTo(messages);
    assertThat(outcome(publisher.publish(text("after"))).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  @Tag("slow")
  void silentBroker_makesThePublisherReplaceTheChannel() throws Exception {
    queue("no-confirm-retired");
    FaultProxy proxy = proxy();
    PublisherEngine publisher =
        messaging(through(proxy))
            .publisher(to("no-confirm-retired").withTimeout(Duration.ofMillis(500)));
    outcome(publisher.publish(text("first")));
    proxy.stall(Direction.FROM_BROKER);
    outcome(publisher.publish(text("lost")));

    await()
        .atMost(30, TimeUnit.SECONDS)
        .until(
            () -> events.stream().anyMatch(e -> e.text().contains("the broker does not answer")));

    proxy.unstall();
    assertThat(outcome(publisher.publish(text("after"))).kind()).isIn(Kind.CONFIRMED, Kind.UNKNOWN);
    await().atMost(30, TimeUnit.SECONDS).until(() -> publisher.status().reopened() > 0);
    await() // on a busy machine, a confirm can take longer than the timeout of half a second
        .atMost(30, TimeUnit.SECONDS)
        .until(() -> outcome(publisher.publish(text("later"))).kind() == Kind.CONFIRMED);
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  @Tag("slow")
  void memoryAlarm_isReportedAfterAPublish() throws Exception {
    queue("blocked-notice");
    PublisherEngine publisher =
        messaging().publisher(to("blocked-notice").withTimeout(Duration.ofSeconds(5)));
    node.setMemoryAlarm(true);
    try {
      assertThat(publisher.status().flow()).isEqualTo(PublisherStatus.Flow.UNKNOWN);
      assertThat(events).noneMatch(e -> e.type() == Event.Type.CONNECTION_BLOCKED);

      PublishOutcome outcome = outcome(publisher.publish(text("blocked")));

      assertThat(outcome)
          .isInstanceOfSatisfying(
              Unknown.class,
              u -> {
                assertThat(u.reason()).isEqualTo(Reason.TIMEOUT);
                assertThat(u.detail()).contains("blocks the connection");
              });
      assertThat(publisher.status().flow()).isEqualTo(PublisherStatus.Flow.BLOCKED);
      await().until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_BLOCKED));
    } finally {
      node.setMemoryAlarm(false);
    }
    await().atMost(30, TimeUnit.SECONDS).until(() -> publisher.status().lateConfirms() == 1);
    assertThat(outcome(publisher.publish(text("after"))).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publisher.status().flow()).isEqualTo(PublisherStatus.Flow.FREE);
    await().until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_UNBLOCKED));
    assertThat(depth("blocked-notice")).isEqualTo(2);
  }

  @Test
  void unroutableMessage_isConfirmed_ifTheAlternateExchangeExists() throws Exception {
    queue("alternate-aeq");
    admin.exchangeDelete("alternate-mx");
    admin.exchangeDelete("alternate-ghosted");
    admin.exchangeDeclare("alternate-ae", BuiltinExchangeType.FANOUT);
    admin.queueBind("alternate-aeq", "alternate-ae", "");
    admin.exchangeDeclare(
        "alternate-mx",
        BuiltinExchangeType.DIRECT,
        false,
        false,
        Map.of("alternate-exchange", "alternate-ae"));
    admin.exchangeDeclare(
        "alternate-ghosted",
        BuiltinExchangeType.DIRECT,
        false,
        false,
        Map.of("alternate-exchange", "alternate-none"));
    Engine messaging = messaging();
    PublisherEngine alternate =
        messaging.publisher(PublisherSettings.to(Address.exchange("alternate-mx", "typo")));
    PublisherEngine withMissingAlternate =
        messaging.publisher(PublisherSettings.to(Address.exchange("alternate-ghosted", "typo")));

    assertThat(outcome(alternate.publish(text("a"))).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(depth("alternate-aeq")).isEqualTo(1);
    assertThat(outcome(withMissingAlternate.publish(text("b"))))
        .isInstanceOfSatisfying(Returned.class, r -> assertThat(r.detail()).contains("NO_ROUTE"));
    assertThat(
            outcome(
                    withMissingAlternate.publish(
                        Message.builder(new byte[1]).mandatory(false).build()))
                .kind())
        .isEqualTo(Kind.CONFIRMED);
  }

  @Test
  @Tag("slow")
  void largeMessages_stayWithinTheMemoryLimit() throws Exception {
    queue("large-messages");
    FaultProxy proxy = proxy();
    proxy.rate(Direction.TO_BROKER, 10_000_000);
    PublisherEngine publisher =
        messaging(through(proxy))
            .publisher(
                to("large-messages")
                    .withMaxInFlight(1_000)
                    .withMemoryLimit(12_000_000)
                    .withMaxMessageBytes(16_000_000));
    AtomicBoolean stop = new AtomicBoolean();
    List<Long> seen = new CopyOnWriteArrayList<>();
    Thread watch =
        new Thread(
            () -> {
              while (!stop.get()) {
                seen.add(publisher.status().inFlightBytes());
                java.util.concurrent.locks.LockSupport.parkNanos(2_000_000);
              }
            });
    watch.start();
    byte[] body = new byte[3_000_000];
    byte[] large = new byte[15_000_000];
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      futures.add(publisher.publish(Message.of(i == 10 ? large : body)));
    }
    for (var future : futures) {
      assertThat(outcome(future).kind()).isEqualTo(Kind.CONFIRMED);
    }
    stop.set(true);
    watch.join();

    assertThat(seen).allMatch(bytes -> bytes <= 12_000_000 || bytes == 15_000_000);
    assertThat(seen).contains(15_000_000L).anyMatch(bytes -> bytes >= 6_000_000);
    admin.queueDelete("large-messages");
  }

  @Test
  void otherPublisherOnTheSameQueue_doesNotChangeOutcomes() throws Exception {
    queue("foreign");
    PublisherEngine publisher = messaging().publisher(to("foreign"));
    admin.confirmSelect();
    for (int i = 0; i < 10; i++) {
      admin.basicPublish("", "foreign", new AMQP.BasicProperties(), new byte[1]);
      assertThat(outcome(publisher.publish(text("m")))).isEqualTo(new Confirmed());
    }
  }
}
