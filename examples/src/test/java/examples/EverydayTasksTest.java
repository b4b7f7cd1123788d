package examples;

import static io.floatvalve.testkit.Eventually.eventually;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofMillis;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.Codec;
import io.floatvalve.Latency.Stage;
import io.floatvalve.PublishException;
import io.floatvalve.PublishOutcome.Nacked;
import io.floatvalve.Publisher;
import io.floatvalve.RateLimit;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.pulsar.PulsarMessaging;
import io.floatvalve.rabbitmq.RabbitMessaging;
import io.floatvalve.rabbitmq.RabbitQueue;
import io.floatvalve.testkit.NeedsPulsar;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.PulsarNode;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/** Tests common tasks of applications. Checks the contents of the queues with RabbitMQ's client. */
final class EverydayTasksTest {
  record Order(int id, String customer) {}

  private static final Duration LIMIT = ofSeconds(90);
  private static final JsonCodec<Order> JSON = JsonCodec.of(Order.class);

  @Nested
  @NeedsRabbit
  final class OnRabbit {
    private final RabbitNode node;
    private final Connection connection;
    private final Channel channel;
    private final RabbitMessaging messaging;

    OnRabbit(RabbitNode node) throws Exception {
      this.node = node;
      var factory = new ConnectionFactory();
      factory.setUri(node.uri());
      connection = factory.newConnection();
      channel = connection.createChannel();
      messaging = RabbitMessaging.create(node.uri());
    }

    @BeforeEach
    void emptyQueues() throws Exception {
      for (String queue : List.of("hello", "tasks", "tasks.retry", "tasks.dead")) {
        channel.queueDelete(queue);
      }
      messaging.declare("tasks");
    }

    @AfterEach
    void closeConnections() throws Exception {
      messaging.close();
      connection.close();
    }

    @Test
    void publishedText_isInTheQueue() throws Exception {
      try (var other = RabbitMessaging.create(node.uri())) {
        other.declare("hello");
        other.publisher("hello", Codec.text()).open().publish("Hello World!");
      }
      GetResponse message = channel.basicGet("hello", true);
      assertThat(message.getBody()).isEqualTo("Hello World!".getBytes(UTF_8));
      assertThat(message.getProps().getDeliveryMode()).isEqualTo(2);
    }

    @Test
    void publishedObject_isInTheQueueAsJson() throws Exception {
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      orders.publish(new Order(1, "Ada"));
      GetResponse message = channel.basicGet("tasks", true);
      assertThat(new String(message.getBody(), UTF_8)).isEqualTo("{\"id\":1,\"customer\":\"Ada\"}");
      assertThat(message.getProps().getContentType()).isEqualTo("application/json");
    }

    @Test
    void failingMessage_canBeMovedToTheDeadLettersAndBack() throws Exception {
      List<Integer> attempts = new CopyOnWriteArrayList<>();
      var consumer =
          messaging
              .consumer("tasks", JSON)
              .retryDelays(ofMillis(10))
              .deadLetter("tasks.dead")
              .start(
                  delivery -> {
                    attempts.add(delivery.attempt());
                    throw new IllegalStateException("no billing today");
                  });
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      orders.publish(new Order(1, "Ada"));
      eventually().atMost(LIMIT).until(() -> channel.messageCount("tasks.dead") == 1);
      consumer.close();
      assertThat(attempts).containsExactly(1, 2, 3, 4, 5);
      assertThat(channel.messageCount("tasks")).isZero();
      assertThat(channel.messageCount("tasks.retry")).isZero();

      var dead = messaging.deadLetters("tasks.dead");
      assertThat(dead.filter(letter -> letter.reason().contains("billing")).replay()).isEqualTo(1);
      assertThat(channel.messageCount("tasks.dead")).isZero();

      List<Integer> again = new CopyOnWriteArrayList<>();
      messaging.consumer("tasks", JSON).start(delivery -> again.add(delivery.attempt()));
      eventually().atMost(LIMIT).until(() -> !again.isEmpty());
      assertThat(again).containsExactly(1);
    }

    @Test
    void publishAll_reportsEachMessageThatWasNotStored() throws Exception {
      channel.queueDelete("tasks");
      messaging.declare(
          RabbitQueue.classic("tasks")
              .argument("x-max-length", 10)
              .argument("x-overflow", "reject-publish"));
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      List<Order> batch = IntStream.range(0, 30).mapToObj(id -> new Order(id, "Ada")).toList();
      assertThatExceptionOfType(PublishException.class)
          .isThrownBy(() -> orders.publishAll(batch))
          .satisfies(
              e -> {
                assertThat(e.unconfirmed()).hasOnlyElementsOfType(Nacked.class);
                Set<Order> found = ConcurrentHashMap.newKeySet();
                e.unconfirmed().forEach(failed -> found.add(JSON.decode(failed.message())));
                for (GetResponse m; (m = channel.basicGet("tasks", true)) != null; ) {
                  found.add(JSON.decode(io.floatvalve.Message.of(m.getBody())));
                }
                assertThat(found).containsExactlyInAnyOrderElementsOf(batch);
              });
    }

    @Test
    void rateLimit_slowsPublishingDown() throws Exception {
      Publisher<Order> orders =
          messaging.publisher("tasks", JSON).rateLimit(RateLimit.messagesPerSecond(100)).open();
      long start = System.nanoTime();
      for (int id = 0; id < 100; id++) {
        orders.publishAsync(new Order(id, "Ada"));
      }
      assertThat(orders.flush(LIMIT)).isTrue();
      assertThat(System.nanoTime() - start).isGreaterThan(ofMillis(900).toNanos());
      assertThat(channel.messageCount("tasks")).isEqualTo(100);
    }

    @Test
    void latency_isPrintedAsATable() {
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      for (int id = 0; id < 100; id++) {
        orders.publish(new Order(id, "Ada"));
      }
      assertThat(orders.latency().histogram(Stage.PUBLISH).getTotalCount()).isEqualTo(100);
      assertThat(orders.latency().toString()).contains("100").containsIgnoringCase("confirm");
    }

    @Test
    void close_waitsForHandlers_andLosesNoMessage() throws Exception {
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      orders.publishAll(IntStream.range(0, 50).mapToObj(id -> new Order(id, "Ada")).toList());
      List<Integer> started = new CopyOnWriteArrayList<>();
      List<Integer> finished = new CopyOnWriteArrayList<>();
      var allStarted = new CountDownLatch(4);
      messaging
          .consumer("tasks", JSON)
          .concurrency(4)
          .start(
              delivery -> {
                started.add(delivery.value().id());
                allStarted.countDown();
                allStarted.await();
                Thread.sleep(100);
                finished.add(delivery.value().id());
              });
      allStarted.await();
      messaging.close();

      assertThat(finished).containsExactlyInAnyOrderElementsOf(started);
      eventually().atMost(LIMIT).until(() -> channel.messageCount("tasks") == 50 - finished.size());
      List<Integer> remaining = new ArrayList<>(finished);
      for (GetResponse m; (m = channel.basicGet("tasks", true)) != null; ) {
        remaining.add(JSON.decode(io.floatvalve.Message.of(m.getBody())).id());
      }
      assertThat(remaining)
          .containsExactlyInAnyOrderElementsOf(IntStream.range(0, 50).boxed().toList());
    }
  }

  @Test
  @NeedsPulsar
  void publishingAndDeadLettering_workOnPulsar(PulsarNode node) {
    List<Order> billed = new CopyOnWriteArrayList<>();
    try (var messaging = PulsarMessaging.create(node.serviceUrl())) {
      messaging.declareSubscription("tasks", "billing");
      Publisher<Order> orders = messaging.publisher("tasks", JSON).open();
      orders.publish(new Order(1, "Ada"));
      messaging
          .consumer("tasks", JSON)
          .subscription("billing")
          .retryDelays(ofMillis(10))
          .deadLetter("tasks.dead")
          .start(
              delivery -> {
                if (delivery.value().customer().isEmpty()) {
                  throw new IllegalStateException("no customer");
                }
                billed.add(delivery.value());
              });
      orders.publish(new Order(2, ""));
      eventually()
          .atMost(LIMIT)
          .ignoreExceptions() // the topic does not exist yet
          .until(
              () ->
                  node.rest()
                          .topicStats("tasks.dead")
                          .number("subscriptions", "billing", "msgBacklog")
                      == 1);
    }
    assertThat(billed).containsExactly(new Order(1, "Ada"));
    assertThat(node.rest().topicStats("tasks").number("subscriptions", "billing", "msgBacklog"))
        .isZero();
  }
}
