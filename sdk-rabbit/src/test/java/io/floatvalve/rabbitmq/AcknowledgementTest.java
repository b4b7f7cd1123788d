package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Checks that acknowledgements reach the broker when a consumer stops, is slow, or loses its
 * connection.
 */
@NeedsRabbit
@Timeout(120)
class AcknowledgementTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final AtomicInteger NAMES = new AtomicInteger();

  private final RabbitNode node = RabbitNode.shared();
  private final PlainClient broker = new PlainClient(node);

  private String queue(String what, String type) throws Exception {
    String name = what + "-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
    broker.withChannel(
        channel -> channel.queueDeclare(name, true, false, false, Map.of("x-queue-type", type)));
    return name;
  }

  private static String exclusiveQueueName(String what) {
    return what + "-own-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
  }

  private RabbitMessaging.Builder withHeartbeat(FaultProxy proxy, int seconds) {
    return through(node, proxy)
        .connectionFactory(factory -> factory.setRequestedHeartbeat(seconds));
  }

  private void publishMessages(String queue, int count) throws Exception {
    broker.withChannel(
        channel -> {
          AMQP.Confirm.SelectOk confirms = channel.confirmSelect();
          for (int i = 0; i < count; i++) {
            byte[] body = Integer.toString(i).getBytes(StandardCharsets.UTF_8);
            channel.basicPublish("", queue, null, body);
          }
          try {
            channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
          } catch (Exception e) {
            throw new IllegalStateException(e);
          }
          return confirms;
        });
  }

  private void awaitReady(String queue, long count) {
    eventually()
        .untilAsserted(
            () ->
                assertThat(ready(queue)).as("ready messages in queue %s", queue).isEqualTo(count));
  }

  private long ready(String queue) throws Exception {
    return broker.withChannel(channel -> channel.messageCount(queue));
  }

  private static int number(Delivery<byte[]> delivery) {
    return Integer.parseInt(new String(delivery.message().payload(), StandardCharsets.UTF_8));
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void stopUnderLoad_requeuesUnhandledMessagesInOrder(String type) throws Exception {
    String queue = queue("stop", type);
    publishMessages(queue, 1_000);
    Queue<Integer> started = new ConcurrentLinkedQueue<>();
    AtomicInteger done = new AtomicInteger();
    List<Integer> rest = new ArrayList<>();
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()))) {
      MessageConsumer consumer =
          messaging
              .consumer(queue)
              .concurrency(4)
              .prefetch(200)
              .start(
                  delivery -> {
                    started.add(number(delivery));
                    TimeUnit.MILLISECONDS.sleep(20);
                    done.incrementAndGet();
                  });
      eventually().until(() -> done.get() >= 50);

      consumer.close();

      assertThat(done).hasValue(started.size());
      awaitReady(queue, 1_000 - started.size());
      try (PullConsumer<byte[]> second = messaging.consumer(queue).prefetch(1_000).pull()) {
        while (rest.size() < 1_000 - started.size()) {
          Delivery<byte[]> next = next(second);
          rest.add(number(next));
          assertThat(next.ack()).isTrue();
        }
      }
    }

    if (type.equals("classic")) { // a quorum queue keeps the order only for ordered consumers
      assertThat(rest).isSorted();
    }
    Set<Integer> all = new HashSet<>(rest);
    all.addAll(started);
    assertThat(all).containsAll(IntStream.range(0, 1_000).boxed().toList());
    assertThat(rest).as("messages handled by both consumers").doesNotContainAnyElementsOf(started);
    awaitReady(queue, 0);
  }

  /**
   * A quorum queue delays acknowledgements while many commands of a channel are pending, and loses
   * the delayed acknowledgements when the channel is closed. So this test sends many single
   * acknowledgements just before it closes the channel.
   */
  @ParameterizedTest
  @ValueSource(ints = {200, 1_000})
  void close_losesNoAcknowledgement(int published) throws Exception {
    String queue = queue("single-acks", "quorum");
    publishMessages(queue, published);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()));
        PullConsumer<byte[]> consumer = messaging.consumer(queue).prefetch(200).pull()) {
      List<Delivery<byte[]>> deliveries = new ArrayList<>();
      while (deliveries.size() < 200) {
        deliveries.add(next(consumer));
      }
      for (int i = 1; i < 200; i += 2) {
        assertThat(deliveries.get(i).ack()).isTrue();
      }
    }

    awaitReady(queue, published - 100);
  }

  @Test
  void consumer_waitsUntilItsExclusiveQueueIsReleased() throws Exception {
    List<String> queues =
        List.of(
            queue("locked", "classic"), queue("locked", "quorum"), exclusiveQueueName("locked"));
    Queue<Event> events = new ConcurrentLinkedQueue<>();
    Map<String, AtomicInteger> handled = new HashMap<>();
    try (FaultProxy proxy = node.openProxy();
        RabbitMessaging messaging = withHeartbeat(proxy, 10).onEvent(events::add).build()) {
      messaging.declare(RabbitQueue.exclusive(queues.get(2)));
      for (String queue : queues) {
        AtomicInteger count = handled.computeIfAbsent(queue, name -> new AtomicInteger());
        messaging.consumer(queue).name(queue).start(delivery -> count.incrementAndGet());
        publishMessages(queue, 1);
        eventually().until(() -> count.get() == 1);
      }

      assertThat(proxy.cutClientsOnly())
          .as("connections that the broker still considers open")
          .isPositive();

      for (int i = 0; i < 2; i++) {
        String name = queues.get(i);
        eventually().until(() -> count(messaging, "consumer.reconnects", name) == 1);
        publishMessages(queues.get(i), 1);
        AtomicInteger count = Objects.requireNonNull(handled.get(queues.get(i)));
        eventually().until(() -> count.get() == 2);
      }

      eventually()
          .untilAsserted(
              () ->
                  assertThat(events)
                      .as("events that report the locked queue")
                      .anyMatch(
                          event ->
                              event.type() == Event.Type.REFUSED_BY_BROKER
                                  && event.source().contains(queues.get(2))));
      eventually().until(() -> count(messaging, "consumer.disconnected") == 0);
      publishMessages(queues.get(2), 1);
      AtomicInteger count = Objects.requireNonNull(handled.get(queues.get(2)));
      eventually().until(() -> count.get() == 2);
    }
  }

  @Test
  void handlerSlowerThanTheHeartbeat_doesNotCauseAReconnect() throws Exception {
    String queue = queue("slow-handler", "classic");
    publishMessages(queue, 1);
    AtomicInteger deliveries = new AtomicInteger();
    try (FaultProxy proxy = node.openProxy();
        RabbitMessaging messaging = withHeartbeat(proxy, 2).build()) {
      AmqpTap tap = AmqpTap.on(proxy);
      MessageConsumer consumer =
          messaging
              .consumer(queue)
              .concurrency(1)
              .prefetch(1)
              .declareRetryQueues(false) // the check of their permission closes its connection
              .start(
                  delivery -> {
                    deliveries.incrementAndGet();
                    TimeUnit.SECONDS.sleep(10);
                  });

      eventually().until(() -> count(messaging, "consumer.messages", "acknowledged") == 1);

      assertThat(deliveries).hasValue(1);
      assertThat(count(messaging, "consumer.reconnects")).isZero();
      assertThat(count(messaging, "consumer.messages", "connection_lost")).isZero();
      assertThat(proxy.connections()).as("open connections").isEqualTo(proxy.accepted());
      consumer.close();
      assertThat(tap.methods("basic.deliver")).hasSize(1);
      assertThat(tap.methods("basic.ack")).hasSize(1);
    }
    awaitReady(queue, 0);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void retryOfOneMessage_doesNotRedeliverOthers(String type) throws Exception {
    String queue = queue("retry-one", type);
    publishMessages(queue, 2);
    try (RabbitMessaging messaging = watch(RabbitMessaging.create(node.uri()));
        PullConsumer<byte[]> consumer =
            messaging.consumer(queue).retryDelays(Duration.ZERO).pull()) {
      Delivery<byte[]> first = next(consumer);
      Delivery<byte[]> second = next(consumer);

      assertThat(second.retry()).isTrue();
      Delivery<byte[]> again = next(consumer);

      assertThat(number(again)).isEqualTo(number(second));
      assertThat(again.attempt()).isEqualTo(2);
      assertThat(consumer.poll(Duration.ofMillis(500)))
          .as("redelivery of the first message")
          .isNull();
      assertThat(first.ack()).isTrue();
      assertThat(again.ack()).isTrue();

      assertThat(count(messaging, "consumer.reconnects")).isZero();
      assertThat(messaging.close(TIMEOUT)).isTrue();
    }
    awaitReady(queue, 0);
  }
}
