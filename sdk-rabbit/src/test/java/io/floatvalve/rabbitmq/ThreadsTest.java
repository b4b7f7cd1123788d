package io.floatvalve.rabbitmq;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.rabbitmq.internal.connection.Threads;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

final class ThreadsTest {
  @Test
  void join_returnsFalse_ifTheThreadWasNotStarted() {
    assertThat(Threads.join(Threads.daemon(() -> {}), Duration.ofSeconds(1))).isFalse();
  }

  @Test
  void threadThatCannotStart_isStartedLater() throws InterruptedException {
    AtomicInteger failures = new AtomicInteger();
    CountDownLatch ran = new CountDownLatch(1);
    Thread thread =
        new Thread(ran::countDown) {
          @Override
          public void start() {
            if (failures.incrementAndGet() <= 2) {
              throw new OutOfMemoryError("planned: unable to create native thread");
            }
            super.start();
          }
        };

    Threads.start(thread);

    assertThat(ran.await(30, TimeUnit.SECONDS)).isTrue();
  }
}
