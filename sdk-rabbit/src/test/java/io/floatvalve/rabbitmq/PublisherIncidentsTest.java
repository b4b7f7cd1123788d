package io.floatvalve.rabbitmq;

import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static io.floatvalve.testkit.Readings.findings;
import static io.floatvalve.testkit.Readings.metric;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.BuiltinExchangeType;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import io.floatvalve.Codec;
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
import io.floatvalve.Publisher;
import io.floatvalve.testkit.DisruptsBroker;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Problems that other applications had when they published to RabbitMQ. */
@NeedsRabbit
@Timeout(120)
class PublisherIncidentsTest {
  private final RabbitNode node;
  private final List<Event> events = new CopyOnWriteArrayList<>();
  private final List<AutoCloseable> open = new ArrayList<>();
  private Connection connection;
  private Channel admin;

  PublisherIncidentsTest(RabbitNode node) {
    this.node = node;
  }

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

  private RabbitMessaging messaging() {
    return messaging(node.uri());
  }

  private RabbitMessaging messaging(String uri) {
    RabbitMessaging messaging =
        watch(RabbitMessaging.builder().uri(uri).onEvent(events::add).build());
    open.add(0, messaging);
    return messaging;
  }

  private FaultProxy proxy() throws IOException {
    FaultProxy proxy = node.openProxy();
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

  private static Message text(String text) {
    return Message.of(text.getBytes(StandardCharsets.UTF_8));
  }

  private static PublishOutcome outcome(CompletableFuture<PublishOutcome> future) throws Exception {
    return future.get(30, TimeUnit.SECONDS);
  }

  @Test
  void confirmsAndReturns_matchTheirMessages() throws Exception {
    queue("out-of-order");
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> publisher =
        messaging.exchangePublisher("", "out-of-order", Codec.bytes()).open();
    List<Message> messages = new ArrayList<>();
    for (int i = 1; i <= 40; i++) {
      messages.add(
          i % 4 == 0
              ? text("m" + i).toBuilder().routingKey("out-of-order-missing").build()
              : text("m" + i));
    }

    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    messages.forEach(message -> futures.add(publisher.publishAsync(message)));

    for (int i = 0; i < 40; i++) {
      Message message = messages.get(i);
      PublishOutcome expected =
          (i + 1) % 4 == 0
              ? new Returned(message, "312 NO_ROUTE: no queue 'out-of-order-missing'")
              : new Confirmed();
      assertThat(outcome(futures.get(i))).isEqualTo(expected);
    }
    assertThat(count(messaging, "publisher.in.flight")).isZero();

    assertThat(depth("out-of-order")).isEqualTo(30);
  }

  @Test
  void outcomeIsUnknown_ifTheConnectionIsLostBeforeTheConfirm() throws Exception {
    queue("reconnect");
    FaultProxy proxy = proxy();
    RabbitMessaging messaging = messaging(through(proxy));
    Publisher<byte[]> publisher = messaging.publisher("reconnect").open();
    outcome(publisher.publishAsync(text("first")));
    proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<PublishOutcome>> oldMessages = new ArrayList<>();
    for (int i = 1; i <= 5; i++) {
      oldMessages.add(publisher.publishAsync(text("old" + i)));
    }
    eventually().until(() -> depth("reconnect") == 6);

    proxy.cut(Cut.RESET);
    proxy.unstall();
    // The test waits for the new channel. Otherwise, the next messages could be written to the lost
    // connection.
    eventually().until(() -> count(messaging, "publisher.reconnects") == 1);
    List<CompletableFuture<PublishOutcome>> newMessages = new ArrayList<>();
    for (int i = 1; i <= 3; i++) {
      newMessages.add(publisher.publishAsync(text("new" + i)));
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
  void publishing_continuesWhenItsDeletedExchangeIsCreatedAgain() throws Exception {
    queue("deleted-exchange");
    admin.exchangeDeclare("deleted-exchange-x", "fanout");
    admin.queueBind("deleted-exchange", "deleted-exchange-x", "");
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> publisher =
        messaging
            .exchangePublisher("deleted-exchange-x", "", Codec.bytes())
            .maxInFlight(2_000)
            .open();
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 1; i <= 2_000; i++) {
      if (i == 1_500) {
        outcome(futures.get(1_200)); // leaves room in the send queue for the rest
        admin.exchangeDelete("deleted-exchange-x");
      }
      futures.add(publisher.publishAsync(text("m" + i)));
    }
    eventually().until(() -> count(messaging, "publisher.messages", "unknown") > 0);
    admin.exchangeDeclare("deleted-exchange-x", "fanout");
    admin.queueBind("deleted-exchange", "deleted-exchange-x", "");
    List<PublishOutcome> outcomes = new ArrayList<>();
    for (var future : futures) {
      outcomes.add(outcome(future));
    }

    for (int i = 0; i < 10; i++) {
      assertThat(outcome(publisher.publishAsync(text("later")))).isEqualTo(new Confirmed());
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
    eventually().until(() -> depth("fanout-full") == 1);

    RabbitMessaging messaging = messaging();
    Publisher<byte[]> publisher =
        messaging
            .exchangePublisher("fanout", "", Codec.bytes())
            .resendUnconfirmed(true)
            .timeout(Duration.ofSeconds(6)) // long after the resend at 3.1 s, before the next
            .open();

    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 10; i++) {
      futures.add(publisher.publishAsync(Message.builder(new byte[1]).messageId("id" + i).build()));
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
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> publisher = messaging.publisher("fanout-never").open();
    assertThat(outcome(publisher.publishAsync(text("first"))).kind()).isEqualTo(Kind.CONFIRMED);

    PublishOutcome refused = outcome(publisher.publishAsync(text("second")));

    assertThat(refused.kind()).isEqualTo(Kind.NACKED);
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  @DisruptsBroker
  void memoryAlarm_doesNotBlockANonBlockingPublisher() throws Exception {
    queue("alarm");
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> a =
        messaging
            .publisher("alarm")
            .name("a")
            .timeout(Duration.ofSeconds(5))
            .maxInFlight(200)
            .blockIfQueueFull(false)
            .open();
    Publisher<byte[]> b = messaging.publisher("alarm").open();
    outcome(b.publishAsync(text("b0")));
    List<CompletableFuture<PublishOutcome>> futures = new CopyOnWriteArrayList<>();
    Message kilobyte = Message.of(new byte[1_000]);
    node.setMemoryAlarm(true);
    CompletableFuture<PublishOutcome> waiting;
    try {
      // the alarm is raised with a delay, and the broker reports it only after a publish
      eventually()
          .atMost(30, TimeUnit.SECONDS)
          .until(
              () -> {
                futures.add(a.publishAsync(kilobyte));
                return count(messaging, "publisher.blocked", "a") == 1;
              });
      Thread publishing =
          new Thread(
              () -> {
                CompletableFuture<PublishOutcome> last;
                do { // until the send queue is full
                  last = a.publishAsync(kilobyte);
                  futures.add(last);
                } while (!last.isDone());
              });
      publishing.start();
      waiting = b.publishAsync(text("b1"));
      publishing.join(30_000);
      assertThat(publishing.isAlive()).as("whether publish() still blocks its caller").isFalse();
      assertThat(count(messaging, "publisher.in.flight", "a")).isLessThanOrEqualTo(200);
      assertThat(messaging.health().findings())
          .anyMatch(
              each ->
                  each.code().equals("connection-blocked") && each.problem().contains("memory"));
      eventually()
          .until(
              () ->
                  events.stream()
                      .anyMatch(
                          e ->
                              e.type() == Event.Type.CONNECTION_BLOCKED
                                  && e.text().contains("memory")));

      a.close();

      assertThat(futures).allMatch(CompletableFuture::isDone);
      assertThat(waiting).isNotDone();
    } finally {
      node.setMemoryAlarm(false);
    }
    eventually()
        .atMost(30, TimeUnit.SECONDS)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> count(messaging, "publisher.blocked") == 0);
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
    RabbitMessaging messaging = messaging(through(proxy));
    Publisher<byte[]> publisher =
        messaging.publisher("no-confirm").maxInFlight(100).timeout(Duration.ofSeconds(3)).open();
    outcome(publisher.publishAsync(text("first")));
    int messages = 4; // even the smallest window has room for them
    List<Duration> latencies = new ArrayList<>();
    proxy.stall(Direction.FROM_BROKER);
    List<CompletableFuture<Duration>> futures = new ArrayList<>();
    for (int i = 0; i < messages; i++) {
      long start = System.nanoTime();
      futures.add(
          publisher
              .publishAsync(text("m" + i))
              .thenApply(
                  o -> {
                    assertThat(o)
                        .isInstanceOfSatisfying(
                            Unknown.class,
                            u -> {
                              assertThat(u.reason()).isEqualTo(Reason.TIMEOUT);
                              assertThat(u.detail()).contains("no confirm within 3 s");
                            });
                    return Duration.ofNanos(System.nanoTime() - start);
                  }));
    }
    for (var future : futures) {
      latencies.add(future.get(20, TimeUnit.SECONDS));
    }
    // The messages stay in flight until the publisher replaces the channel, which happens 3 s after
    // the timeout.
    assertThat(count(messaging, "publisher.in.flight"))
        .as("messages in flight")
        .isEqualTo(messages);
    assertThat(metric(messaging, "publisher.oldest.unconfirmed.seconds")).isGreaterThan(2.9);
    eventually().untilAsserted(() -> assertThat(findings(messaging)).startsWith("broker-silent"));
    proxy.unstall();
    eventually().until(() -> count(messaging, "publisher.in.flight") == 0);

    assertThat(latencies).hasSize(messages).allMatch(end -> end.toMillis() > 2_900);
    assertThat(count(messaging, "publisher.reconnects"))
        .as("channels replaced despite late confirms")
        .isZero();
    assertThat(depth("no-confirm")).isEqualTo(1 + messages);
    assertThat(outcome(publisher.publishAsync(text("after"))).kind()).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void silentBroker_makesThePublisherReplaceTheChannel() throws Exception {
    queue("no-confirm-retired");
    FaultProxy proxy = proxy();
    RabbitMessaging messaging = messaging(through(proxy));
    Publisher<byte[]> publisher =
        messaging.publisher("no-confirm-retired").timeout(Duration.ofMillis(500)).open();
    outcome(publisher.publishAsync(text("first")));
    proxy.stall(Direction.FROM_BROKER);
    eventually().until(() -> outcome(publisher.publishAsync(text("lost"))).kind() == Kind.UNKNOWN);

    eventually()
        .atMost(30, TimeUnit.SECONDS)
        .until(
            () -> events.stream().anyMatch(e -> e.text().contains("the broker does not answer")));

    proxy.unstall();
    eventually()
        .atMost(30, TimeUnit.SECONDS)
        .until(() -> count(messaging, "publisher.reconnects") > 0);
    // on a busy machine, a confirm can take longer than the timeout of half a second
    eventually()
        .atMost(30, TimeUnit.SECONDS)
        .until(() -> outcome(publisher.publishAsync(text("later"))).kind() == Kind.CONFIRMED);
  }

  @Test
  @NeedsRabbit(ownProcess = true)
  @DisruptsBroker
  void memoryAlarm_isReportedAfterAPublish() throws Exception {
    queue("blocked-notice");
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> publisher =
        messaging.publisher("blocked-notice").timeout(Duration.ofSeconds(5)).open();
    node.setMemoryAlarm(true);
    try {
      assertThat(count(messaging, "publisher.blocked")).isZero();
      assertThat(events).noneMatch(e -> e.type() == Event.Type.CONNECTION_BLOCKED);

      PublishOutcome outcome = outcome(publisher.publishAsync(text("blocked")));

      assertThat(outcome)
          .isInstanceOfSatisfying(
              Unknown.class,
              u -> {
                assertThat(u.reason()).isEqualTo(Reason.TIMEOUT);
                assertThat(u.detail()).contains("blocks the connection");
              });
      assertThat(count(messaging, "publisher.blocked")).isOne();
      eventually()
          .until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_BLOCKED));
    } finally {
      node.setMemoryAlarm(false);
    }
    eventually()
        .atMost(30, TimeUnit.SECONDS)
        .until(() -> count(messaging, "publisher.in.flight") == 0);
    assertThat(outcome(publisher.publishAsync(text("after"))).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(count(messaging, "publisher.blocked")).isZero();
    eventually()
        .until(() -> events.stream().anyMatch(e -> e.type() == Event.Type.CONNECTION_UNBLOCKED));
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
    RabbitMessaging messaging = messaging();
    Publisher<byte[]> alternate =
        messaging.exchangePublisher("alternate-mx", "typo", Codec.bytes()).open();
    Publisher<byte[]> withMissingAlternate =
        messaging.exchangePublisher("alternate-ghosted", "typo", Codec.bytes()).open();

    assertThat(outcome(alternate.publishAsync(text("a"))).kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(depth("alternate-aeq")).isEqualTo(1);
    assertThat(outcome(withMissingAlternate.publishAsync(text("b"))))
        .isInstanceOfSatisfying(Returned.class, r -> assertThat(r.detail()).contains("NO_ROUTE"));
    assertThat(
            outcome(
                    withMissingAlternate.publishAsync(
                        Message.builder(new byte[1]).mandatory(false).build()))
                .kind())
        .isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void largeMessages_stayWithinTheMemoryLimit() throws Exception {
    queue("large-messages");
    FaultProxy proxy = proxy();
    proxy.rate(Direction.TO_BROKER, 10_000_000);
    RabbitMessaging messaging = messaging(through(proxy));
    Publisher<byte[]> publisher =
        messaging.publisher("large-messages").maxInFlight(1_000).memoryLimit(12_000_000).open();
    AtomicBoolean stop = new AtomicBoolean();
    List<Long> seen = new CopyOnWriteArrayList<>();
    Thread watch =
        new Thread(
            () -> {
              while (!stop.get()) {
                seen.add(count(messaging, "publisher.in.flight.bytes"));
                java.util.concurrent.locks.LockSupport.parkNanos(2_000_000);
              }
            });
    watch.start();
    byte[] body = new byte[3_000_000];
    byte[] large = new byte[15_000_000];
    List<CompletableFuture<PublishOutcome>> futures = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      futures.add(publisher.publishAsync(Message.of(i == 10 ? large : body)));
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
}
