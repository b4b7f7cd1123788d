package io.floatvalve.rabbitmq;

import static io.floatvalve.internal.spi.Turn.NEW;
import static io.floatvalve.internal.spi.Turn.ONLY_NEW;
import static io.floatvalve.internal.spi.Turn.RETRY;
import static io.floatvalve.rabbitmq.ConsumerFixture.next;
import static io.floatvalve.rabbitmq.ConsumerFixture.number;
import static io.floatvalve.testkit.Eventually.eventually;
import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.PullConsumer;
import io.floatvalve.internal.spi.ReceiveLink;
import io.floatvalve.internal.spi.Received;
import io.floatvalve.testkit.NeedsRabbit;
import io.floatvalve.testkit.RabbitNode;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What handlers get while the queue has a backlog. */
@NeedsRabbit
@Timeout(120)
class BacklogTest {
  private final ConsumerFixture fixture = new ConsumerFixture(RabbitNode.shared());

  @AfterEach
  void closeFixture() {
    fixture.close();
  }

  @Test
  void batches_areFull_afterACleanRestart() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 1_000);
    try (PullConsumer<byte[]> before = fixture.messaging.consumer(queue).prefetch(300).pull()) {
      next(before).ack();
      eventually().until(() -> fixture.ready(queue) <= 700);
    }
    List<Integer> sizes = new CopyOnWriteArrayList<>();

    fixture
        .messaging
        .consumer(queue)
        .startBatch(100, Duration.ofSeconds(5), batch -> sizes.add(batch.size()));

    eventually().until(() -> sizes.size() >= 3);
    assertThat(List.copyOf(sizes).subList(0, 3)).contains(100);
  }

  @Test
  void dueRetries_passTheBacklog_ifHandlersAreSlow() throws Exception {
    String queue = fixture.queue("quorum");
    fixture.publish(queue, 0, 500);
    AtomicInteger calls = new AtomicInteger();
    AtomicInteger retries = new AtomicInteger();
    AtomicInteger requeuedRetries = new AtomicInteger();

    fixture
        .messaging
        .consumer(queue)
        .concurrency(4)
        .start(
            delivery -> {
              if (number(delivery) < 20 && delivery.attempt() == 1) {
                delivery.retryAfter(Duration.ofSeconds(2));
                return;
              }
              calls.incrementAndGet();
              if (delivery.attempt() > 1) {
                boolean again =
                    delivery.unwrap(com.rabbitmq.client.Delivery.class).getEnvelope().isRedeliver();
                requeuedRetries.addAndGet(again ? 1 : 0);
                retries.incrementAndGet();
              }
              Thread.sleep(400); // the work of a slow handler
            });

    eventually().until(() -> retries.get() == 20 || calls.get() > 150);
    assertThat(retries).hasValue(20);
    assertThat(requeuedRetries).hasValue(0);
  }

  @Test
  void turn_choosesBetweenDueRetriesAndNewMessages() throws Exception {
    String queue = fixture.queue("quorum");
    try (SubscriptionFixture subscriptions = new SubscriptionFixture(fixture.node)) {
      ReceiveLink link = subscriptions.open(queue, 4);
      link.setPrefetch(40, 0);
      fixture.publish(queue, 0, 4);
      fixture.publish(queue + ".retry", 10, 14);
      eventually().until(() -> link.waiting() == 8);

      Stream<Received> polled =
          Stream.of(RETRY, NEW, RETRY, ONLY_NEW, NEW, NEW, NEW).map(link::poll);

      assertThat(polled.map(each -> ConsumerFixture.text(each.message().payload())))
          .containsExactly("10", "0", "11", "1", "2", "3", "12");
      assertThat(link.poll(ONLY_NEW)).isNull();
      assertThat(link.waiting()).isEqualTo(1);
    }
  }
}
