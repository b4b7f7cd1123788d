package io.floatvalve.jdbc;

import static io.floatvalve.jdbc.OutboxFixture.codes;
import static io.floatvalve.jdbc.OutboxFixture.numbered;
import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.rabbitmq.client.AMQP;
import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.PublishException;
import io.floatvalve.RateLimit;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What a plain client finds on RabbitMQ. */
@NeedsRabbit
@Execution(ExecutionMode.CONCURRENT)
final class RabbitOutboxTest {
  private RabbitNode node;
  private TestDatabase database;
  private RabbitMessaging messaging;
  private Outbox outbox;
  private Connection plain;
  private Channel channel;
  private String name;

  @BeforeEach
  void open(RabbitNode shared) throws Exception {
    node = shared;
    database = TestDatabase.withTables(null);
    name = database.name;
    messaging = RabbitMessaging.create(node.uri());
    outbox = Outbox.create(database.pool, messaging);
    ConnectionFactory factory = new ConnectionFactory();
    factory.setUri(node.uri());
    plain = factory.newConnection();
    channel = plain.createChannel();
    channel.exchangeDeclare(name, "direct");
  }

  @AfterEach
  void close() throws IOException {
    messaging.close();
    plain.close();
    database.close();
  }

  private String queue(String key, Map<String, Object> arguments) throws IOException {
    channel.queueDeclare(name + key, true, false, false, arguments);
    channel.queueBind(name + key, name, key);
    return name + key;
  }

  private List<String> take(String queue) throws IOException {
    List<String> all = new ArrayList<>();
    for (GetResponse each; (each = channel.basicGet(queue, true)) != null; ) {
      all.add(new String(each.getBody(), UTF_8));
    }
    return all;
  }

  private void awaitRows(int count) {
    eventually().until(() -> database.count("floatvalve_outbox") == count);
  }

  @Test
  void fullQueue_keepsTheOrderOfEachKey() throws Exception {
    String queue = queue("q", Map.of("x-max-length-bytes", 60, "x-overflow", "reject-publish"));
    var events = outbox.open(messaging.publisher(queue, Codec.text()).keyedBy(value -> "a"));
    List<String> values = numbered("a", 40);
    outbox.inTransaction(connection -> events.publishAll(values));

    List<String> arrived = new ArrayList<>();
    eventually().until(() -> database.count("floatvalve_outbox where error = 'REFUSED'") > 0);
    assertThat(database.count("floatvalve_outbox where error is not null")).isEqualTo(1);
    eventually().until(() -> arrived.addAll(take(queue)) && arrived.size() >= values.size());

    assertThat(arrived).isEqualTo(values);
  }

  @Test
  void publishersOfOneExchange_keepTheirRoutingKeys_andOnlyABroadcastMayReachNobody()
      throws Exception {
    String placed = queue("placed", Map.of());
    String paid = queue("paid", Map.of());
    var optional = outbox.open(messaging.broadcastPublisher(name, "viewed", Codec.text()));
    var toPlaced = outbox.open(messaging.exchangePublisher(name, "placed", Codec.text()));
    var toNobody = outbox.open(messaging.exchangePublisher(name, "lost", Codec.text()));

    outbox.inTransaction(
        connection -> {
          optional.publish("viewed");
          toPlaced.publish("placed");
          toPlaced.publish("paid", message -> message.routingKey("paid"));
          toNobody.publish("lost");
        });

    awaitRows(1);
    assertThat(take(placed)).containsExactly("placed");
    assertThat(take(paid)).containsExactly("paid");
    eventually().until(() -> codes(messaging).contains("outbox-failing"));
    assertThat(messaging.explain()).contains("1 row with the error NO_ROUTE", "broadcastPublisher");

    String late = queue("lost", Map.of());
    awaitRows(0);
    assertThat(take(late)).containsExactly("lost");
  }

  @Test
  void forwardedMessage_doesNotReturnToItsSource_andIsPersistent() throws Exception {
    String source = queue("in", Map.of());
    String target = queue("out", Map.of());
    var forward = outbox.open(messaging.exchangePublisher(name, "out", Codec.text()));
    var unused =
        messaging
            .consumer(source)
            .start(outbox.inbox((delivery, connection) -> forward.publish(delivery.message())));

    channel.basicPublish(
        name, "in", new AMQP.BasicProperties.Builder().messageId("1").build(), new byte[1]);

    eventually().until(() -> channel.messageCount(target) == 1);
    assertThat(channel.basicGet(target, true).getProps().getDeliveryMode()).isEqualTo(2);
  }

  @Test
  @SuppressWarnings("try") // some consumers are only started and closed
  void readersOfAStream_needASubscriptionEach_whichAQueueIgnores() throws Exception {
    String stream = queue("s", Map.of("x-queue-type", "stream"));
    String queue = queue("q", Map.of());
    List<String> calls = new CopyOnWriteArrayList<>();
    var properties = new AMQP.BasicProperties.Builder().messageId("1").build();
    channel.basicPublish(name, "s", properties, new byte[1]);

    for (String reader : List.of("a", "b")) {
      var handler = outbox.<byte[]>inbox((delivery, connection) -> calls.add("stream " + reader));
      var unused =
          messaging.consumer(stream).subscription(reader).streamOffset("first").start(handler);
    }
    var unnamed = outbox.<byte[]>inbox((delivery, connection) -> calls.add("unnamed"));
    CompletableFuture<Throwable> error = new CompletableFuture<>();
    var unusedToo =
        messaging
            .consumer(stream)
            .streamOffset("first")
            .start(delivery -> error.complete(catchThrowable(() -> unnamed.handle(delivery))));
    assertThat(error.get()).hasMessageContaining("subscription(...)");
    var ofQueue = outbox.<byte[]>inbox((delivery, connection) -> calls.add("queue"));
    for (var each :
        List.of(messaging.consumer(queue), messaging.consumer(queue).subscription("c"))) {
      CountDownLatch handled = new CountDownLatch(1);
      try (var unused =
          each.start(
              delivery -> {
                ofQueue.handle(delivery);
                handled.countDown();
              })) {
        channel.basicPublish(name, "q", properties, new byte[1]);
        handled.await();
      }
    }

    eventually().until(() -> calls.size() >= 3);
    assertThat(calls).containsExactlyInAnyOrder("stream a", "stream b", "queue");
  }

  @Test
  void whatRabbitMqWouldNeverAccept_throwsAtTheCall() throws Exception {
    var events = outbox.open(messaging.publisher(queue("q", Map.of()), Codec.text()));

    outbox.inTransaction(
        connection -> {
          assertThatThrownBy(() -> events.publish("a", m -> m.header("h", "x".repeat(200_000))))
              .isInstanceOf(PublishException.class);
          if (!node.isAtLeast("4.4")) {
            assertThatThrownBy(() -> events.publish("a", m -> m.deliverAfter(Duration.ofHours(1))))
                .hasMessageContaining("deliverAfter");
          }
        });

    assertThat(database.count("floatvalve_outbox")).isZero();
  }

  @Test
  void rateLimitThatTheRelayWouldIgnore_isRefused() throws Exception {
    String queue = queue("q", Map.of());
    var unused = outbox.open(messaging.publisher(queue));

    assertThatThrownBy(
            () -> outbox.open(messaging.publisher(queue).rateLimit(RateLimit.messagesPerSecond(5))))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("rateLimit");
  }

  @Test
  void instanceWithoutABroker_marksNoRow_andLeavesItsLeaseToAnother() throws Exception {
    String queue = queue("q", Map.of());
    try (FaultProxy proxy = node.openProxy();
        RabbitMessaging cutOff =
            RabbitMessaging.create(node.uri().replace(":" + node.port(), ":" + proxy.port()))) {
      Outbox first = Outbox.create(database.pool, cutOff);
      var events = first.open(cutOff.publisher(queue, Codec.text()).keyedBy(value -> "a"));
      first.inTransaction(connection -> events.publish("before"));
      awaitRows(0);
      var unused = outbox.open(messaging.publisher(queue));

      proxy.refuse().cut(FaultProxy.Cut.RESET);
      first.inTransaction(connection -> events.publishAll(List.of("during", "later")));

      awaitRows(0);
      assertThat(take(queue)).containsExactly("before", "during", "later");
    }
  }

  @Test
  void closeInAnOutage_releasesTheConsumers_andWaitsForTheBroker() throws Exception {
    String queue = queue("q", Map.of());
    String source = queue("in", Map.of());
    var unused = messaging.consumer(source).start(delivery -> {});
    String exchange = name + "-late";
    channel.exchangeDeclare(exchange, "fanout");
    var events = outbox.open(messaging.exchangePublisher(exchange, "", Codec.text()));
    channel.exchangeDelete(exchange);
    outbox.inTransaction(connection -> events.publish("closes the channel"));
    eventually().until(() -> codes(messaging).contains("not-connected"));
    outbox.inTransaction(connection -> events.publish("waits"));

    var closed = CompletableFuture.supplyAsync(() -> messaging.close(Duration.ofMinutes(2)));

    eventually().until(() -> channel.consumerCount(source) == 0);
    assertThat(closed).isNotDone();
    channel.queueBind(queue, name, "");
    channel.exchangeDeclare(
        exchange, "fanout", false, false, false, Map.of("alternate-exchange", name));
    assertThat(closed.get()).isTrue();
    assertThat(take(queue)).contains("waits");
  }

  @Test
  void rowsForAnExchange_needNoPublisherOfTheApplication() throws Exception {
    String queue = queue("placed", Map.of());
    var old = outbox.open(messaging.exchangePublisher(name, "placed", Codec.text()));
    outbox.inTransaction(connection -> old.publish("first"));
    outbox.close();
    outbox.inTransaction(connection -> old.publish("left over"));
    database.execute("update floatvalve_lease set expires = expires - 10000000");

    outbox = Outbox.create(database.pool, messaging);

    awaitRows(0);
    assertThat(take(queue)).containsExactly("first", "left over");
  }
}
