package io.floatvalve.internal.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.floatvalve.internal.consume.handle.PullQueue;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.ConsumerTimer;
import io.floatvalve.internal.memory.HeapBudget;
import io.floatvalve.internal.spi.start.StartupWait;
import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class SuspensionTest extends ConsumerFixture {
  @Test
  void threadThatCannotStart_isStartedLater_soTheConsumerCanResume() throws Exception {
    AtomicInteger failures = new AtomicInteger();
    Executor threads =
        task -> {
          if (failures.getAndDecrement() > 0) {
            throw new OutOfMemoryError("unable to create native thread");
          }
          new Thread(task).start();
        };
    ConsumerSettings settings = ((AbstractConsumerBuilder<?, ?>) consumer()).pullSettings();
    ConsumerTimer timer = new ConsumerTimer();
    ConsumerEngine engine =
        new ConsumerEngine(
            event -> {},
            closed -> {},
            broker,
            settings,
            null,
            new HeapBudget(),
            timer,
            threads,
            threads,
            new StartupWait());
    try {
      engine.open();
      PullQueue queue = engine.startPull();

      failures.set(2);
      engine.recovery.suspension().begin();
      engine.recovery.suspension().await(System.nanoTime() + LIMIT.toNanos());
      assertThat(engine.state.channel()).isNull();

      engine.recovery.resume();
      broker.publish(1);
      assertThat(queue.poll(LIMIT)).isNotNull();
    } finally {
      engine.closer.closeWithin(Duration.ZERO);
      timer.close();
    }
  }
}
