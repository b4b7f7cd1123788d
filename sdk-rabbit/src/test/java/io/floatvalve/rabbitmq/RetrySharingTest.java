package io.floatvalve.rabbitmq;

import static io.floatvalve.rabbitmq.ConsumerFixture.TIMEOUT;
import static io.floatvalve.testkit.Eventually.eventually;
import static io.floatvalve.testkit.FailureReport.watch;
import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.AMQP.BasicProperties;
import io.floatvalve.Delivery;
import io.floatvalve.MessageConsumer;
import io.floatvalve.testkit.FaultProxy;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import io.floatvalve.testkit.Readings;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a consumer keeps and what it leaves to others, as a plain client sees it. */
@NeedsRabbit
class RetrySharingTest {
  private final RabbitNode node = RabbitNode.shared();
  private final ConsumerFixture fixture = new ConsumerFixture(node);
  private final RabbitMessaging messaging = fixture.messaging;

  @AfterEach
  void closeConnections() {
    fixture.close();
  }

  private double metric(String name) {
    return Readings.metric(messaging, "consumer." + name);
  }

  @Test
  void urgentRetry_runsBeforeThoseThatWereDueEarlier() throws Exception {
    String queue = fixture.queue("classic", Map.of("x-max-priority", 9));
    List<Integer> retried = new CopyOnWriteArrayList<>();
    MessageConsumer consumer =
        messaging
            .consumer(queue)
            .concurrency(1)
            .retryDelays(Duration.ofSeconds(5))
            .start(
                d -> {
                  if (d.attempt() == 1) {
                    d.retry();
                  } else {
                    retried.add(ConsumerFixture.number(d));
                  }
                });
    fixture.publish(queue, 1, 31);
    eventually().until(() -> metric("retries.waiting") == 30);
    fixture.publish(queue, new BasicProperties.Builder().priority(9).build(), new byte[] {'0'});
    eventually().until(() -> metric("retries.waiting") == 31);
    consumer.pause(TIMEOUT);
    eventually().until(() -> metric("waiting") == 31);
    assertThat(messaging.explain()).containsPattern("retries +31 in memory");

    consumer.resume();

    eventually().until(() -> retried.size() == 31);
    assertThat(retried).startsWith(0).doesNotHaveDuplicates();
  }

  @Test
  void retriesBeyondTheMemoryLimit_areSearchedOnce_andDoNotCircle() throws Exception {
    int size = 30_000;
    String queue = fixture.queue("classic");
    AtomicLong sent = new AtomicLong();
    AtomicInteger failed = new AtomicInteger();
    try (FaultProxy proxy = FaultProxy.to("127.0.0.1", node.port());
        RabbitMessaging tapped = watch(ConsumerFixture.through(node, proxy).build())) {
      proxy.tap((connection, direction, bytes) -> sent.addAndGet(bytes.remaining()));
      tapped
          .consumer(queue)
          .memoryLimit(200L * size)
          .retryDelays(Duration.ofMinutes(5))
          .start(
              d -> {
                d.retry();
                failed.incrementAndGet();
              });
      for (int i = 0; i < 150; i++) {
        fixture.publish(queue, null, new byte[size]);
      }
      eventually().until(() -> failed.get() == 150);

      AtomicLong before = new AtomicLong();
      eventually()
          .pollDelay(Duration.ofSeconds(3))
          .pollInterval(Duration.ofSeconds(3))
          .until(() -> sent.get() - before.getAndSet(sent.get()) < size);
    }
    eventually().until(() -> fixture.ready(queue + ".retry") == 150);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void pausedConsumer_leavesTheQueueToAnother_andReturnsWhenThatEnds(String type) throws Exception {
    String queue = fixture.queue(type);
    MessageConsumer paused = messaging.consumer(queue).start(Delivery::ack);
    MessageConsumer other = messaging.consumer(queue).start(Delivery::ack);
    awaitConsumers(queue, 2);

    paused.pause(TIMEOUT);
    awaitConsumers(queue, 1);
    other.close();
    fixture.publish(queue, 0, 1);

    eventually().until(() -> metric("waiting") == 1);
    awaitConsumers(queue, 1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"classic", "quorum"})
  void workerInALongJob_unsubscribesFromTheRetryQueue_untilItIsIdle(String type) throws Exception {
    String queue = fixture.queue(type);
    CountDownLatch inLongJob = new CountDownLatch(1);
    CountDownLatch release = new CountDownLatch(1);
    fixture.publish(queue, 0, 2);
    messaging
        .consumer(queue)
        .prefetch(1)
        .retryDelays(Duration.ofMillis(500))
        .start(
            d -> {
              if (ConsumerFixture.number(d) == 0) {
                d.retry();
              } else {
                inLongJob.countDown();
                release.await();
              }
            });
    eventually().until(() -> metric("waiting") == 1 && inLongJob.getCount() == 0);
    CountDownLatch handledByOther = new CountDownLatch(1);
    messaging.consumer(queue).name("other").start(d -> handledByOther.countDown());
    eventually().until(() -> handledByOther.getCount() == 0);
    eventually().until(() -> fixture.consumers(queue + ".retry") == 1);

    release.countDown();

    awaitConsumers(queue, 2);
  }

  private void awaitConsumers(String queue, int count) {
    eventually()
        .until(
            () ->
                fixture.consumers(queue) == count && fixture.consumers(queue + ".retry") == count);
  }

  @Test
  void pausedConsumer_staysWithAQueueThatItsEndWouldDelete() throws Exception {
    String queue = ConsumerFixture.newName("auto-delete");
    fixture.broker.withChannel(channel -> channel.queueDeclare(queue, true, false, true, null));
    MessageConsumer paused = messaging.consumer(queue).start(Delivery::ack);
    MessageConsumer other = messaging.consumer(queue).start(Delivery::ack);
    eventually().until(() -> fixture.consumers(queue) == 2);

    paused.pause(TIMEOUT);

    eventually().during(Duration.ofSeconds(2)).until(() -> fixture.consumers(queue) == 2);
    other.close();
    eventually().untilAsserted(() -> assertThat(fixture.consumers(queue)).isOne());
  }
}
