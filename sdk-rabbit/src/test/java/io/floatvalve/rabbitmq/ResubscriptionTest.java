package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.rabbitmq.ConsumerFixture.through;
import static io.floatvalve.testkit.Readings.count;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import com.rabbitmq.client.DefaultConsumer;
import io.floatvalve.Delivery;
import io.floatvalve.Event;
import io.floatvalve.MessageConsumer;
import io.floatvalve.PullConsumer;
import io.floatvalve.testkit.AmqpTap;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What happens to the messages of a queue when its consumer or channel is replaced. */
@NeedsRabbit
class ResubscriptionTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());
  private final List<Integer> handled = new CopyOnWriteArrayList<>();

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  private static List<Integer> numbers(int count) {
    return IntStream.range(0, count).boxed().toList();
  }

  /** A plain client receives the first messages, and disconnects without acknowledging them. */
  private void requeueFirst(String queue, int count) throws Exception {
    long all = fixture.ready(queue);
    fixture.broker.withChannel(
        channel -> {
          channel.basicQos(count);
          String tag = channel.basicConsume(queue, false, new DefaultConsumer(channel));
          await().atMost(TIMEOUT).until(() -> channel.messageCount(queue) == all - count);
          return tag;
        });
    await().atMost(TIMEOUT).until(() -> fixture.ready(queue) == all);
  }

  @Test
  void restartBehindAFailingMessage_keepsTheOrder() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 1_000);
    requeueFirst(queue, 200);

    MessageConsumer consumer = fixture.messaging.consumer(queue).ordered().start(Delivery::retry);
    await().atMost(TIMEOUT).untilAsserted(() -> assertThat(fixture.ready(queue)).isLessThan(800));
    assertThat(fixture.ready(queue)).isGreaterThan(500);
    consumer.close();

    await().atMost(TIMEOUT).until(() -> fixture.ready(queue) == 1_000);
    fixture.messaging.consumer(queue).ordered().start(d -> handled.add(number(d)));
    await().atMost(TIMEOUT).until(() -> handled.size() >= 1_000);
    assertThat(handled).isEqualTo(numbers(1_000));
  }

  @Test
  @Tag("slow")
  void redeliveredMessages_areNotRequeuedForOtherConsumers() throws Exception {
    String queue = fixture.queue("classic");
    fixture.addBusyConsumer(queue);
    fixture.publish(queue, 0, 3_000);
    requeueFirst(queue, 3_000);
    AtomicInteger calls = new AtomicInteger();
    CountDownLatch release = new CountDownLatch(1);
    fixture
        .messaging
        .consumer(queue)
        .concurrency(1)
        .start(
            delivery -> {
              if (calls.incrementAndGet() > 2_000) {
                release.await();
              }
            });

    try {
      await().atMost(TIMEOUT).until(() -> calls.get() > 2_000);
      await()
          .during(Duration.ofSeconds(4))
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertThat(count(fixture.messaging, "consumer.messages", "requeued")).isZero());
    } finally {
      release.countDown();
    }
  }

  @Test
  void oftenRequeuedMessages_areReceivedOnDemand_andNewOnesInAdvance() throws Exception {
    String queue = fixture.queue("quorum", Map.of("x-delivery-limit", 20));
    fixture.publish(queue, 0, 80);
    requeueFirst(queue, 50);
    requeueFirst(queue, 50);
    PullConsumer<byte[]> consumer = fixture.messaging.consumer(queue).pull();

    for (int i = 0; i < 5; i++) {
      handled.add(number(ConsumerFixture.next(consumer)));
    }
    assertThat(fixture.ready(queue)).isGreaterThan(55);

    while (handled.size() < 51) {
      Delivery<byte[]> next = ConsumerFixture.next(consumer);
      handled.add(number(next));
      next.ack();
    }
    await().atMost(TIMEOUT).until(() -> fixture.ready(queue) == 0);
  }

  @Test
  void close_fetchesNoFurtherMessage() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 5);
    try (FaultProxy proxy = FaultProxy.to(fixture.node.host(), fixture.node.port())) {
      AmqpTap tap = AmqpTap.on(proxy);
      try (RabbitMessaging tapped = through(fixture.node, proxy).build()) {
        MessageConsumer consumer =
            tapped
                .consumer(queue)
                .declareRetryQueues(false)
                .concurrency(1)
                .prefetch(1)
                .start(
                    d -> {
                      handled.add(number(d));
                      await().until(() -> !tap.methods("basic.cancel").isEmpty());
                    });
        await().atMost(TIMEOUT).until(() -> !handled.isEmpty());
        consumer.close();
      }
    }
    assertThat(fixture.receiveAll(queue))
        .hasSize(4)
        .noneMatch(each -> each.getEnvelope().isRedeliver());
  }

  @Test
  void quietStream_deliversWhatWasPublishedDuringAnOutage() throws Exception {
    String queue = fixture.queue("stream");
    fixture.publish(queue, -5, 0);
    long second = System.currentTimeMillis() / 1_000;
    await().until(() -> System.currentTimeMillis() / 1_000 > second);
    try (FaultProxy proxy = FaultProxy.to(fixture.node.host(), fixture.node.port());
        ConsumerFixture cut = new ConsumerFixture(fixture.node, through(fixture.node, proxy))) {
      cut.messaging.consumer(queue).ordered().start(d -> handled.add(number(d)));
      await().atMost(TIMEOUT).until(() -> cut.reported(Event.Type.CONNECTED, "receives"));

      proxy.refuse().cut(FaultProxy.Cut.RESET);
      fixture.publish(queue, 0, 50);
      proxy.accept();

      await().atMost(TIMEOUT).untilAsserted(() -> assertThat(handled).isEqualTo(numbers(50)));
    }
  }

  @Test
  @Tag("slow")
  void oneConsumerPerChannel_closesTheConnectionOnlyOnce() throws Exception {
    RabbitNode node = RabbitNode.sharedProcess();
    assumeFalse(node.version().startsWith("3."));
    node.ctl("eval", "application:set_env(rabbit, consumer_max_per_channel, 1).");
    try (ConsumerFixture limited = new ConsumerFixture(node)) {
      String queue = limited.queue("quorum");
      limited.publish(queue, 0, 2_000);

      limited.messaging.consumer(queue).start(d -> handled.add(number(d)));

      await().atMost(TIMEOUT).until(() -> handled.containsAll(numbers(2_000)));
      assertThat(count(limited.messaging, "consumer.reconnects")).isOne();
    } finally {
      node.ctl("eval", "application:set_env(rabbit, consumer_max_per_channel, infinity).");
    }
  }
}
