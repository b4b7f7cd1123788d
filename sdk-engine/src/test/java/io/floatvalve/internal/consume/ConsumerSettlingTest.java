package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.floatvalve.Delivery;
import io.floatvalve.PullConsumer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Tests of deliveries that are settled more than once. */
final class ConsumerSettlingTest extends ConsumerFixture {
  @Test
  void onlyOneOfSeveralConcurrentAcks_isAccepted() throws Exception {
    for (int round = 0; round < 200; round++) {
      try (PullConsumer<byte[]> consumer = consumer().pull()) {
        broker.publish(1);
        Delivery<byte[]> delivery = next(consumer);
        CountDownLatch release = new CountDownLatch(1);
        List<CompletableFuture<Boolean>> answers = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
          answers.add(
              CompletableFuture.supplyAsync(
                  () -> {
                    awaitLatch(release);
                    return delivery.ack();
                  }));
        }

        release.countDown();

        List<Boolean> all = answers.stream().map(CompletableFuture::join).toList();
        assertThat(all).containsOnlyOnce(true);
        assertThat(Collections.frequency(all, false)).isEqualTo(3);
      }
    }
    assertThat(broker.acked()).isEqualTo(upTo(200));
  }

  @Test
  void twoThreads_cannotSettleTheSameDelivery() throws Exception {
    int rounds = 50_000;
    PullConsumer<byte[]> consumer = consumer().prefetch(rounds).pull();
    broker.publish(rounds);
    List<Delivery<byte[]>> all = new ArrayList<>();
    while (all.size() < rounds) {
      all.add(next(consumer));
    }
    CountDownLatch release = new CountDownLatch(2);
    AtomicInteger claims = new AtomicInteger();
    Runnable claiming =
        () -> {
          release.countDown();
          awaitLatch(release);
          all.forEach(each -> claims.addAndGet(each.ack() ? 1 : 0));
        };

    Thread other = new Thread(claiming);
    other.start();
    claiming.run();
    other.join();

    assertThat(claims).hasValue(rounds);
    assertThat(broker.acked()).hasSize(rounds);
  }

  private static void awaitLatch(CountDownLatch latch) {
    try {
      latch.await();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Test
  void resultOfTheHandler_isIgnored_afterAnExplicitAck() {
    List<Boolean> answers = Collections.synchronizedList(new ArrayList<>());
    consumer()
        .deadLetter("dead")
        .start(
            delivery -> {
              answers.add(delivery.ack());
              answers.add(delivery.deadLetter("too late"));
              throw new IllegalStateException("caused by the test");
            });

    broker.publish(1);

    awaitAcked(1);
    await().atMost(LIMIT).until(() -> answers.size() == 2);
    assertThat(answers).containsExactly(true, false);
    assertThat(broker.copies()).isEmpty();
  }
}
