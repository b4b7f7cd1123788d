package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Delivery;
import io.floatvalve.MessagingException;
import io.floatvalve.PullConsumer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** Tests of consumers that the application polls. */
final class ConsumerPullTest extends ConsumerFixture {
  @Test
  void pullConsumer_returnsAtMostItsPrefetch() throws Exception {
    PullConsumer<byte[]> consumer = consumer().prefetch(3).pull();
    broker.publish(10);
    List<Delivery<byte[]>> out = new ArrayList<>();
    for (int i = 0; i < 3; i++) {
      out.add(next(consumer));
    }

    assertThat(consumer.poll(Duration.ofMillis(20))).isNull();
    CompletableFuture<Boolean> settled = CompletableFuture.supplyAsync(out.get(1)::ack);
    assertThat(consumer.poll(LIMIT)).isNotNull();

    assertThat(settled.join()).isTrue();
    assertThat(metric("handlers.busy")).isEqualTo(3);
  }

  @Test
  void orderedPullConsumer_returnsOneMessageAtATime() throws Exception {
    PullConsumer<byte[]> consumer = consumer().ordered().pull();
    broker.publish(5);
    Delivery<byte[]> first = next(consumer);

    assertThat(consumer.poll(Duration.ZERO)).isNull();
    assertThat(first.retry()).isTrue();
    Delivery<byte[]> again = next(consumer);

    assertThat(id(again)).isEqualTo(id(first));
    assertThat(again.attempt()).isEqualTo(2);
    assertThat(again.redelivered()).isTrue();
    assertThat(first.ack()).isFalse();
    again.ack();
    assertThat(id(next(consumer))).isEqualTo(1);
  }

  @Test
  void closeOfAPullConsumer_endsBlockedPolls() throws Exception {
    PullConsumer<byte[]> consumer = consumer().pull();
    broker.publish(1);
    Delivery<byte[]> delivery = next(consumer);
    FutureTask<Boolean> waiting =
        new FutureTask<>(() -> consumer.poll(Duration.ofHours(1)) != null);
    Thread caller = new Thread(waiting);
    caller.start();

    await().atMost(LIMIT).until(() -> caller.getState() == Thread.State.TIMED_WAITING);
    consumer.close();

    assertThat(waiting.get()).isFalse();
    assertThat(delivery.ack()).isFalse();
    assertThatThrownBy(() -> consumer.poll(LIMIT)).isInstanceOf(MessagingException.class);
    assertThat(broker.backlog()).isEqualTo(1);
  }
}
