package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.AMQP;
import io.floatvalve.Event;
import io.floatvalve.internal.Engine;
import io.floatvalve.internal.consume.ConsumerSettings;
import io.floatvalve.internal.consume.ConsumerStatus.State;
import io.floatvalve.internal.consume.ForTests.Consumer;
import io.floatvalve.internal.consume.ForTests.Delivery;
import io.floatvalve.internal.consume.ForTests.Delivery.SettleResult;
import io.floatvalve.internal.consume.ForTests.PullConsumer;
import io.floatvalve.internal.consume.ForTests.Settlement;
import io.floatvalve.internal.flow.PrefetchPolicy;
import io.floatvalve.internal.spi.Address;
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
import org.junit.jupiter.api.Tag;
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
  private final RabbitUnderTest broker = new RabbitUnderTest(node);

  private String queue(String what, String type) throws Exception {
    String name = what + "-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
    broker.withChannel(
        channel -> channel.queueDeclare(name, true, false, false, Map.of("x-queue-type", type)));
    return name;
  }

  private static String exclusiveQueueName(String what) {
    return what + "-own-" + ProcessHandle.current().pid() + "-" + NAMES.incrementAndGet();
  }

  private ConnectionSettings through(FaultProxy proxy, Duration heartbeat) {
    return ConnectionSettings.at(node.uri().replace(":" + node.port(), ":" + proxy.port()))
        .withHeartbeat(heartbeat);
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
    await()
        .atMost(TIMEOUT)
        .untilAsserted(
            () ->
                assertThat(ready(queue)).as("ready messages in queue %s", queue).isEqualTo(count));
  }

  private long ready(String queue) throws Exception {
    return broker.withChannel(channel -> channel.messageCount(queue));
  }

  private static int number(Delivery delivery) {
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
    try (Engine messaging = Engine.forTests(RabbitBroker.connect(node.uri()))) {
      Consumer consumer =
          messaging.consumer(
              ConsumerSettings.from(Address.queue(queue))
                  .withConcurrency(4)
                  .withPrefetchPolicy(PrefetchPolicy.fixed(200)));
      consumer.handle(
          delivery -> {
            started.add(number(delivery));
            TimeUnit.MILLISECONDS.sleep(20);
            done.incrementAndGet();
            return Settlement.ack();
          });
      await().atMost(TIMEOUT).until(() -> done.get() >= 50);

      assertThat(consumer.drain(Duration.ofSeconds(10))).isZero();
      consumer.close();

      assertThat(done).hasValue(started.size());
      awaitReady(queue, 1_000 - started.size());
      try (PullConsumer second =
          messaging.pullConsumer(
              ConsumerSettings.from(Address.queue(queue)).withMaxUnsettled(1_000))) {
        while (rest.size() < 1_000 - started.size()) {
          Delivery next = second.receive(TIMEOUT).orElseThrow();
          rest.add(number(next));
          assertThat(next.ack()).isEqualTo(SettleResult.SETTLED);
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
    try (Engine messaging = Engine.forTests(RabbitBroker.connect(node.uri()));
        PullConsumer consumer =
            messaging.pullConsumer(
                ConsumerSettings.from(Address.queue(queue)).withMaxUnsettled(200))) {
      List<Delivery> deliveries = new ArrayList<>();
      while (deliveries.size() < 200) {
        deliveries.add(consumer.receive(TIMEOUT).orElseThrow());
      }
      for (int i = 1; i < 200; i += 2) {
        assertThat(deliveries.get(i).ack()).isEqualTo(SettleResult.SETTLED);
      }
    }

    awaitReady(queue, published - 100);
  }

  @Tag("slow")
  @Test
  void consumer_waitsUntilItsExclusiveQueueIsReleased() throws Exception {
    List<String> queues =
        List.of(
            queue("locked", "classic"), queue("locked", "quorum"), exclusiveQueueName("locked"));
    Queue<Event> events = new ConcurrentLinkedQueue<>();
    Map<String, AtomicInteger> handled = new HashMap<>();
    try (FaultProxy proxy = broker.openProxy();
        Engine messaging =
            Engine.create(
                RabbitBroker.connect(through(proxy, Duration.ofSeconds(10))), events::add)) {
      List<Consumer> consumers = new ArrayList<>();
      for (String queue : queues) {
        AtomicInteger count = handled.computeIfAbsent(queue, name -> new AtomicInteger());
        ConsumerSettings settings = ConsumerSettings.from(Address.queue(queue));
        Consumer consumer =
            messaging.consumer(
                queue.equals(queues.get(2))
                    ? settings.withNative(
                        RabbitConsumerSettings.defaults().withQueue(RabbitQueue.exclusive(queue)))
                    : settings);
        consumer.handle(
            delivery -> {
              count.incrementAndGet();
              return Settlement.ack();
            });
        consumers.add(consumer);
        publishMessages(queue, 1);
        await().atMost(TIMEOUT).until(() -> count.get() == 1);
      }

      assertThat(proxy.cutClientsOnly())
          .as("connections that the broker still considers open")
          .isPositive();

      for (int i = 0; i < 2; i++) {
        Consumer consumer = consumers.get(i);
        await().atMost(TIMEOUT).until(() -> consumer.status().state() == State.RUNNING);
        await().atMost(TIMEOUT).until(() -> consumer.status().reopened() == 1);
        publishMessages(queues.get(i), 1);
        AtomicInteger count = Objects.requireNonNull(handled.get(queues.get(i)));
        await().atMost(TIMEOUT).until(() -> count.get() == 2);
      }
      Consumer locked = consumers.get(2);
      assertThat(events)
          .as("events that report the locked queue")
          .anyMatch(
              event ->
                  event.type() == Event.Type.REFUSED_BY_BROKER
                      && event.source().contains(queues.get(2)));
      assertThat(locked.status().state()).isIn(State.RECOVERING, State.RUNNING);
      await().atMost(TIMEOUT).until(() -> locked.status().state() == State.RUNNING);
      publishMessages(queues.get(2), 1);
      AtomicInteger count = Objects.requireNonNull(handled.get(queues.get(2)));
      await().atMost(TIMEOUT).until(() -> count.get() == 2);
    }
  }

  @Tag("slow")
  @Test
  void handlerSlowerThanTheHeartbeat_doesNotCauseAReconnect() throws Exception {
    String queue = queue("slow-handler", "classic");
    publishMessages(queue, 1);
    AtomicInteger deliveries = new AtomicInteger();
    try (FaultProxy proxy = broker.openProxy();
        Engine messaging =
            Engine.forTests(RabbitBroker.connect(through(proxy, Duration.ofSeconds(2))))) {
      AmqpTap tap = AmqpTap.on(proxy);
      Consumer consumer =
          messaging.consumer(
              ConsumerSettings.from(Address.queue(queue))
                  .withConcurrency(1)
                  .withPrefetchPolicy(PrefetchPolicy.fixed(1)));
      consumer.handle(
          delivery -> {
            deliveries.incrementAndGet();
            TimeUnit.SECONDS.sleep(10);
            return Settlement.ack();
          });

      await().atMost(TIMEOUT).until(() -> consumer.status().acknowledged() == 1);
      assertThat(consumer.drain(TIMEOUT)).isZero();

      assertThat(deliveries).hasValue(1);
      assertThat(consumer.status().reopened()).isZero();
      assertThat(consumer.status().channelLost()).isZero();
      assertThat(proxy.connections()).as("open connections").isEqualTo(proxy.accepted());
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
    try (Engine messaging = Engine.forTests(RabbitBroker.connect(node.uri()));
        PullConsumer consumer =
            messaging.pullConsumer(
                ConsumerSettings.from(Address.queue(queue))
                    .withRetryDelays(List.of(Duration.ZERO)))) {
      Delivery first = consumer.receive(TIMEOUT).orElseThrow();
      Delivery second = consumer.receive(TIMEOUT).orElseThrow();

      assertThat(second.retry()).isEqualTo(SettleResult.SETTLED);
      Delivery again = consumer.receive(TIMEOUT).orElseThrow();

      assertThat(number(again)).isEqualTo(number(second));
      assertThat(again.attempt()).isEqualTo(2);
      assertThat(consumer.receive(Duration.ofMillis(500)))
          .as("redelivery of the first message")
          .isEmpty();
      assertThat(first.ack()).isEqualTo(SettleResult.SETTLED);
      assertThat(again.ack()).isEqualTo(SettleResult.SETTLED);
      assertThat(consumer.drain(TIMEOUT)).isZero();
      assertThat(consumer.status().reopened()).isZero();
    }
    awaitReady(queue, 0);
  }
}
