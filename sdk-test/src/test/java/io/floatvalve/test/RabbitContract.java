package io.floatvalve.test;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.floatvalve.Codec;
import io.floatvalve.Health;
import io.floatvalve.Message;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PullConsumer;
import io.floatvalve.rabbitmq.RabbitExchange;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.rabbitmq.RequestException;
import io.floatvalve.rabbitmq.RequestException.Reason;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Routing, declarations and requests, which must be the same in memory and on RabbitMQ. */
abstract class RabbitContract {
  private static final Duration LIMIT = Duration.ofSeconds(30);

  private final RabbitMessaging messaging;
  private final String queue = "queue-" + UUID.randomUUID();
  private final String other = queue + ".other";
  private final String exchange = "exchange-" + UUID.randomUUID();

  RabbitContract(RabbitMessaging messaging) {
    this.messaging = messaging;
    messaging.declare(RabbitQueue.classic(queue));
    messaging.declare(RabbitQueue.classic(other));
  }

  @AfterEach
  void close() {
    messaging.close(Duration.ZERO);
  }

  private Kind publish(String to, String key, Consumer<Message.Builder> properties) {
    try (var publisher = messaging.exchangePublisher(to, key, Codec.text()).open()) {
      return publisher.publishAsync("a", properties).join().kind();
    }
  }

  private Kind publish(String to, String key) {
    return publish(to, key, message -> {});
  }

  private Message receive(String from) throws InterruptedException {
    try (var consumer = messaging.consumer(from).pull()) {
      var delivery = Objects.requireNonNull(consumer.poll(LIMIT), "no message has arrived");
      delivery.ack();
      return delivery.message();
    }
  }

  private static void waitUntil(Callable<Boolean> condition) {
    eventually().pollInterval(Duration.ofMillis(10)).atMost(LIMIT).until(condition);
  }

  private void assertReady(String name, long count) {
    waitUntil(() -> messaging.readyMessages(name) >= count);
    assertThat(messaging.readyMessages(name)).isEqualTo(count);
  }

  private static void assertRefused(ThrowingCallable call, String... words) {
    assertThatThrownBy(call).isInstanceOf(MessagingException.class).hasMessageContainingAll(words);
  }

  @Test
  void defaultExchange_routesToDeclaredQueuesOnly() {
    assertThat(publish("", queue)).isEqualTo(Kind.CONFIRMED);
    assertThatThrownBy(() -> messaging.publisher(queue + ".typo", Codec.text()).open().publish("a"))
        .hasMessageContainingAll("returned (no route)", "NO_ROUTE", queue + ".typo");
    assertReady(queue, 1);
  }

  @Test
  void directExchange_routesByTheWholeKey() throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.bind(queue, exchange, "de");
    messaging.bind(other, exchange, "#");

    assertThat(publish(exchange, "", m -> m.routingKey("de"))).isEqualTo(Kind.CONFIRMED);
    assertThat(publish(exchange, "fr")).isEqualTo(Kind.RETURNED);
    assertThat(receive(queue).routingKey()).isEqualTo("de");
    assertReady(other, 0);

    messaging.unbind(queue, exchange, "de");
    assertThat(publish(exchange, "de")).isEqualTo(Kind.RETURNED);
  }

  @Test
  void fanoutExchange_deliversOnceToEachQueue() {
    messaging.declareExchange(exchange, "fanout");
    messaging.bind(queue, exchange, "a");
    messaging.bind(queue, exchange, "b");
    messaging.declare(RabbitQueue.classic(other).bind(exchange, ""));

    publish(exchange, "c");

    assertReady(queue, 1);
    assertReady(other, 1);
  }

  @Test
  void topicExchange_matchesWords() {
    List<String> keys = List.of("", "a", "b", "a.b", "a.", "a..b", "a.x.y.b", "ab");
    Map<String, List<String>> expected =
        Map.of(
            "#", keys,
            "", List.of(""),
            "*", List.of("a", "b", "ab"),
            "a.*", List.of("a.b", "a."),
            "a.#", List.of("a", "a.b", "a.", "a..b", "a.x.y.b"),
            "a.#.b", List.of("a.b", "a..b", "a.x.y.b"),
            "a.*.b", List.of("a..b"),
            "#.#.b", List.of("b", "a.b", "a..b", "a.x.y.b"),
            "a*", List.of());
    messaging.declareExchange(exchange, "topic");
    var publisher = messaging.exchangePublisher(exchange, "", Codec.text()).open();

    expected.forEach(
        (pattern, matching) -> {
          messaging.bind(queue, exchange, pattern);
          assertThat(keys)
              .filteredOn(
                  key ->
                      publisher.publishAsync("a", m -> m.routingKey(key)).join().kind()
                          == Kind.CONFIRMED)
              .as("keys that match '%s'", pattern)
              .isEqualTo(matching);
          messaging.unbind(queue, exchange, pattern);
        });
  }

  @Test
  void headersExchange_matchesAllOrAny() {
    messaging.declareExchange(exchange, "headers");
    messaging.bind(queue, exchange, "", Map.of("size", 1, "to", "de", "x-ignored", true));
    messaging.bind(other, exchange, "", Map.of("x-match", "any", "size", 1, "to", "de"));

    publish(exchange, "", m -> m.header("size", 1L).header("to", "de"));
    publish(exchange, "", m -> m.header("to", "de"));

    assertThat(publish(exchange, "", m -> m.header("size", "1"))).isEqualTo(Kind.RETURNED);
    assertReady(queue, 1);
    assertReady(other, 2);
    assertRefused(() -> messaging.bind(queue, exchange, "", Map.of("x-match", "some")), "x-match");
  }

  @Test
  void boundExchanges_routeOnceAlsoInACycle() {
    String inner = exchange + ".inner";
    messaging.declareExchange(exchange, "direct");
    messaging.declare(RabbitExchange.of(inner, "fanout").internal());
    messaging.bindExchange(inner, exchange, "a");
    messaging.bindExchange(exchange, inner, "");
    messaging.bind(queue, inner, "");

    assertThat(publish(exchange, "a")).isEqualTo(Kind.CONFIRMED);
    assertThat(publish(inner, "a")).isEqualTo(Kind.UNKNOWN);
    messaging.unbindExchange(inner, exchange, "a");
    assertThat(publish(exchange, "a")).isEqualTo(Kind.RETURNED);
    assertReady(queue, 1);
  }

  @Test
  void alternateExchange_getsOnlyWhatIsUnroutable() {
    String rest = exchange + ".rest";
    messaging.declare(RabbitExchange.of(exchange, "direct").argument("alternate-exchange", rest));
    messaging.bind(queue, exchange, "a");
    assertThat(publish(exchange, "b")).isEqualTo(Kind.RETURNED);
    messaging.declareExchange(rest, "fanout");
    messaging.bind(other, rest, "");

    publish(exchange, "a");
    publish(exchange, "b");

    assertReady(queue, 1);
    assertReady(other, 1);
  }

  @Test
  void unroutableMessage_isConfirmedUnlessItIsMandatory() {
    var broadcast = messaging.broadcastPublisher("amq.topic", queue, Codec.text()).open();

    assertThat(broadcast.publishAsync("a").join().kind()).isEqualTo(Kind.CONFIRMED);
    assertThat(publish("amq.topic", queue, m -> m.mandatory(false))).isEqualTo(Kind.CONFIRMED);
    assertThat(publish("amq.topic", queue)).isEqualTo(Kind.RETURNED);
  }

  @Test
  void message_hasTheLimitsOfAmqp() throws Exception {
    assertThat(publish("", queue, m -> m.deliverAfter(LIMIT))).isEqualTo(Kind.NOT_SENT);
    assertThat(publish("", queue, m -> m.type("x".repeat(256)))).isEqualTo(Kind.NOT_SENT);

    publish(
        "",
        queue,
        m -> m.key("k").timestamp(Instant.ofEpochMilli(1_999)).header("BCC", List.of(other)));

    Message copy = receive(other);
    assertThat(copy.routingKey()).isEqualTo(queue);
    assertThat(copy.key()).isEqualTo("k");
    assertThat(copy.timestamp()).isEqualTo(Instant.ofEpochSecond(1));
    assertThat(copy.headers()).isEmpty();
  }

  @Test
  void whatIsNotDeclared_cannotBeUsed() {
    String missing = queue + ".missing";

    assertRefused(() -> publish(missing, ""), "NOT_FOUND", missing);
    assertRefused(() -> messaging.consumer(missing).start(d -> {}), "NOT_FOUND", missing);
    assertRefused(() -> messaging.bind(queue, missing, ""), "NOT_FOUND", missing);
    assertRefused(() -> messaging.bind(missing, "amq.direct", ""), "NOT_FOUND", missing);
    assertRefused(() -> messaging.readyMessages(missing), "NOT_FOUND", missing);
    assertRefused(
        () -> messaging.consumer(queue).deadLetterExchange(missing, "").start(d -> {}),
        "NOT_FOUND",
        missing);
  }

  @Test
  void differentDeclaration_isRejected() {
    messaging.declare(RabbitExchange.of(exchange, "topic").nonDurable());
    messaging.declareExchange(exchange, "topic");
    messaging.declare(queue);

    assertRefused(() -> messaging.declareExchange(exchange, "direct"), "inequivalent arg 'type'");
    assertRefused(() -> messaging.declare(RabbitExchange.of(exchange, "topic")), "'durable'");
    assertRefused(() -> messaging.declare(RabbitQueue.quorum(queue)), "'x-queue-type'");
    assertRefused(
        () -> messaging.declare(RabbitQueue.classic(queue).argument("x-max-length", 1)),
        "'x-max-length'");
    assertRefused(() -> messaging.declare(RabbitQueue.classic("amq.mine")), "ACCESS_REFUSED");
    assertRefused(() -> messaging.declareExchange("amq.mine", "topic"), "ACCESS_REFUSED");
  }

  @Test
  void queueWithoutDeliveryLimit_matchesAnExistingQueue_unlessThatSetsALimit() {
    messaging.declare(RabbitQueue.quorum(queue + ".default"));
    messaging.declare(RabbitQueue.quorum(queue + ".limited").argument("x-delivery-limit", 5));

    RabbitQueue unlimited = RabbitQueue.quorum(queue + ".default").withoutDeliveryLimit();
    messaging.declare(unlimited);

    assertRefused(
        () -> messaging.declare(unlimited.singleActiveConsumer()), "'x-single-active-consumer'");
    assertRefused(
        () -> messaging.declare(RabbitQueue.quorum(queue + ".limited").withoutDeliveryLimit()),
        "'x-delivery-limit'");
  }

  @Test
  void impossibleConsumer_isRejected() {
    messaging.declare(queue + ".quorum");

    assertRefused(
        () -> messaging.consumer(queue + ".quorum").exclusive().start(d -> {}), "exclusive()");
    assertRefused(() -> messaging.consumer(queue).retryQueue(queue).start(d -> {}), "retryQueue");
  }

  @Test
  void deletion_removesMessagesAndBindings() {
    messaging.declareExchange(exchange, "direct");
    messaging.bind(queue, exchange, "a");
    messaging.bind(other, exchange, "b");
    publish(exchange, "a");

    messaging.deleteQueue(queue);
    messaging.declare(RabbitQueue.classic(queue));
    assertThat(publish(exchange, "a")).isEqualTo(Kind.RETURNED);
    assertReady(queue, 0);

    messaging.deleteExchange(exchange);
    messaging.declareExchange(exchange, "direct");
    assertThat(publish(exchange, "b")).isEqualTo(Kind.RETURNED);
  }

  @Test
  void consumerOfADeletedQueue_continuesWhenItIsDeclared() throws Exception {
    var first = new CompletableFuture<String>();
    var second = new CompletableFuture<String>();
    messaging
        .consumer(queue, Codec.text())
        .start(d -> (first.isDone() ? second : first).complete(d.value()));
    publish("", queue);
    first.get(30, SECONDS);

    messaging.deleteQueue(queue);
    waitUntil(() -> messaging.health().status() != Health.Status.UP);
    messaging.declare(RabbitQueue.classic(queue));
    publish("", queue);

    assertThat(second.get(30, SECONDS)).isEqualTo("a");
  }

  @Test
  void temporaryQueue_endsWithItsConsumer_untilItIsDeclaredAgain() throws Exception {
    messaging.declareExchange(exchange, "fanout");
    RabbitQueue temporary = RabbitQueue.temporary("prices").bind(exchange, "");
    messaging.declare(temporary);
    publish(exchange, "first");
    assertThat(receive(temporary.name()).routingKey()).isEqualTo("first");

    waitUntil(() -> publish(exchange, "lost") == Kind.RETURNED);

    assertRefused(() -> messaging.consumer(temporary.name()).pull(), "NOT_FOUND");
    messaging.declare(temporary);
    var consumer = messaging.consumer(temporary.name()).pull();
    publish(exchange, "second");
    assertThat(Objects.requireNonNull(consumer.poll(LIMIT)).message().routingKey())
        .isEqualTo("second");
  }

  @Test
  void forwardedMessage_getsThePublishersKey_unlessThatIsEmpty_orTheApplicationSetsOne()
      throws Exception {
    messaging.declareExchange(exchange, "direct");
    messaging.bind(queue, exchange, "new");
    messaging.bind(other, exchange, "checked");
    publish(exchange, "new");
    Message received = receive(queue);
    var checked = messaging.exchangePublisher(exchange, "checked", Codec.bytes()).open();

    checked.publish(received);
    assertThat(receive(other).routingKey()).isEqualTo("checked");
    checked.publish(received.toBuilder().header("checked", true).persistent(true).build());
    assertThat(receive(other).headers()).containsEntry("checked", true);

    checked.publish(received.toBuilder().routingKey(received.routingKey()).build());
    assertThat(receive(queue).routingKey()).isEqualTo("new");
    messaging.exchangePublisher(exchange, "", Codec.bytes()).open().publish(received);
    assertThat(receive(queue).routingKey()).isEqualTo("new");
  }

  @Test
  void forwardedMessage_isPersistent_unlessTheApplicationSaysOtherwise() throws Exception {
    publish("", queue, message -> message.persistent(false));
    Message received = receive(queue);
    assertThat(received.persistent()).isFalse();
    var publisher = messaging.publisher(other).open();

    publisher.publish(received.toBuilder().persistent(false).build());
    assertThat(receive(other).persistent()).isFalse();
    publisher.publish(received);
    assertThat(receive(other).persistent()).isTrue();
    publisher.publish(received.toBuilder().routingKey(null).header("checked", true).build());
    assertThat(receive(other).persistent()).isTrue();
  }

  @Test
  void deadLetterOfATransientMessage_isPersistent() throws Exception {
    messaging.consumer(queue).deadLetter(other).start(each -> each.deadLetter("bad"));

    publish("", queue, message -> message.persistent(false));

    assertThat(receive(other).persistent()).isTrue();
  }

  @Test
  void orderedConsumer_doesNotStart_onAQueueThatASecondInstanceWouldShare() {
    String quorum = queue + ".quorum";
    messaging.declare(quorum);

    for (String name : List.of(queue, quorum)) {
      assertRefused(() -> messaging.consumer(name).ordered().pull(), "singleActiveConsumer()");
      assertRefused(
          () -> messaging.consumer(name).orderedBy(Message::key).start(each -> {}),
          "assumeSingleConsumer()");
    }
  }

  @Test
  void orderedConsumer_starts_ifItIsTheOnlyActiveOne() throws Exception {
    String single = queue + ".single";
    RabbitQueue temporary = RabbitQueue.temporary("prices");
    messaging.declare(RabbitQueue.quorum(single).singleActiveConsumer());
    messaging.declare(temporary);
    var consumers =
        Map.of(
            single,
            messaging.consumer(single),
            temporary.name(),
            messaging.consumer(temporary.name()),
            queue,
            messaging.consumer(queue).exclusive(),
            other,
            messaging.consumer(other).assumeSingleConsumer());

    for (var each : consumers.entrySet()) {
      publish("", each.getKey());
      assertThat(each.getValue().ordered().pull().poll(LIMIT)).isNotNull();
    }
  }

  @Test
  void singleActiveConsumer_receivesEveryMessage_untilTheStandbyTakesOverInOrder()
      throws Exception {
    String single = queue + ".single";
    messaging.declare(RabbitQueue.quorum(single).singleActiveConsumer());
    var publisher = messaging.publisher(single, Codec.text()).open();
    var active = messaging.consumer(single, Codec.text()).ordered().prefetch(3).pull();
    publisher.publish("0");
    assertReceives(active, 0, 1); // so it has subscribed before the standby
    var standby = messaging.consumer(single, Codec.text()).ordered().prefetch(20).pull();

    IntStream.range(1, 20).forEach(i -> publisher.publish("" + i));

    assertReceives(active, 1, 10);
    assertThat(active.poll(LIMIT)).isNotNull(); // stays unacknowledged
    assertThat(standby.poll(Duration.ZERO)).isNull();
    active.close();
    assertReceives(standby, 10, 20);
  }

  private static void assertReceives(PullConsumer<String> consumer, int from, int to)
      throws InterruptedException {
    for (int i = from; i < to; i++) {
      var delivery = Objects.requireNonNull(consumer.poll(LIMIT), "no message has arrived");
      assertThat(delivery.value()).isEqualTo("" + i);
      delivery.ack();
    }
  }

  @Test
  void deadLetterWithoutARoutingKey_keepsItsOwnAfterARetry() throws Exception {
    messaging.declareExchange(exchange, "topic");
    messaging.bind(queue, exchange, "orders.*");
    messaging.bind(other, "amq.direct", "orders.de");
    messaging
        .consumer(queue)
        .retryDelays(Duration.ofMillis(1))
        .maxAttempts(2)
        .deadLetterExchange("amq.direct")
        .start(
            delivery -> {
              throw new IOException("planned failure of the handler");
            });

    publish(exchange, "orders.de");

    assertReady(other, 1);
  }

  @Test
  void deadLetter_isRoutedByItsExchangeAndReplayed() throws Exception {
    messaging.declareExchange(exchange, "topic");
    messaging.bind(queue, exchange, "orders.*");
    messaging.bind(other, exchange, "failed.#");
    var consumer =
        messaging
            .consumer(queue)
            .retryDelays(Duration.ofMillis(1))
            .maxAttempts(2)
            .deadLetterExchange(exchange, "failed.orders")
            .start(
                delivery -> {
                  throw new IOException("planned failure of the handler");
                });
    publish(exchange, "orders.de");
    assertReady(other, 1);
    consumer.close();

    List<Object> found = new ArrayList<>();
    messaging
        .deadLetters(other)
        .forEach(each -> found.add(each.message().routingKey() + " " + each.attempts()));
    assertThat(found).containsExactly("orders.de 2");
    assertRefused(() -> messaging.deadLetters(other).replayTo(queue + ".typo").replay(), ".typo");
    assertThat(messaging.deadLetters(other).replay()).isEqualTo(1);
    assertThat(receive(queue).routingKey()).isEqualTo("orders.de");
  }

  @Test
  void deadLetterQueue_isCreatedAtTheStart() {
    messaging.consumer(queue).deadLetter(queue + ".dead").start(delivery -> {});

    assertThat(publish("", queue + ".dead")).isEqualTo(Kind.CONFIRMED);
  }

  @Test
  void requests_getTheirOwnRepliesAlsoAfterARetry() {
    messaging.bind(queue, "amq.direct", queue);
    messaging
        .consumer(queue, Codec.text())
        .retryDelays(Duration.ofMillis(1))
        .startReplying(
            Codec.text(),
            request -> {
              if (request.value().equals("0") && request.attempt() == 1) {
                throw new IOException("planned failure of the handler");
              }
              return "re " + request.value();
            });
    var requester =
        messaging.exchangeRequester("amq.direct", queue, Codec.text(), Codec.text()).open();

    var replies = IntStream.range(0, 50).mapToObj(i -> requester.requestAsync("" + i)).toList();

    assertThat(replies.stream().map(CompletableFuture::join))
        .isEqualTo(IntStream.range(0, 50).mapToObj(i -> "re " + i).toList());
  }

  @Test
  void replyToWithASlash_reachesItsExchange() throws Exception {
    messaging.bind(other, "amq.direct", other);
    messaging.consumer(queue).startReplying(Codec.text(), request -> "re");

    publish("", queue, m -> m.replyTo("amq.direct/" + other).correlationId("7"));

    Message reply = receive(other);
    assertThat(reply.payload()).asString(UTF_8).isEqualTo("re");
    assertThat(reply.correlationId()).isEqualTo("7");
  }

  @Test
  void requestWithoutAReply_failsWithItsReason() throws Exception {
    var toNowhere = messaging.requester(queue + ".typo", Codec.text(), Codec.text()).open();
    var unanswered = messaging.requester(queue, Codec.text(), Codec.text());

    assertFails(toNowhere.requestAsync("a"), Reason.RETURNED);
    var open = unanswered.open().requestAsync("a");
    assertRefused(() -> unanswered.replyQueuePrefix("amq.mine").open(), "amq.mine");
    messaging.close();
    assertFails(open, Reason.REPLY_QUEUE_LOST);
  }

  private static void assertFails(CompletableFuture<?> reply, Reason reason) {
    assertThatThrownBy(reply::join)
        .cause()
        .isInstanceOfSatisfying(
            RequestException.class, e -> assertThat(e.reason()).isEqualTo(reason));
  }
}
