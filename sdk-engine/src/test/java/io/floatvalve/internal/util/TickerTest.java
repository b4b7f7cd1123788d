package io.floatvalve.internal.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Delayed;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

final class TickerTest {
  private final ScheduledThreadPoolExecutor thread = new ScheduledThreadPoolExecutor(1);
  private final List<Throwable> failures = new CopyOnWriteArrayList<>();
  private final Ticker ticker =
      new Ticker(
          thread, Duration.ofMillis(5), Duration.ofMillis(5), Duration.ofDays(1), failures::add);
  private final Semaphore ticks = new Semaphore(0);

  @AfterEach
  void stop() {
    thread.shutdownNow();
  }

  private Ticker.Entry start(Ticker.Task task) {
    Ticker.Entry entry = ticker.entry(task);
    entry.start();
    return entry;
  }

  private boolean countTick(boolean hasWork) {
    ticks.release();
    return hasWork;
  }

  private void awaitTicks(int count) throws InterruptedException {
    ticks.drainPermits();
    assertThat(ticks.tryAcquire(count, 1, TimeUnit.MINUTES)).isTrue();
  }

  @Test
  void taskWithoutWork_restsBesideABusyOneUntilItIsWoken() throws InterruptedException {
    AtomicInteger ofIdle = new AtomicInteger();
    AtomicBoolean busy = new AtomicBoolean(true);
    Ticker.Entry idle = start(now -> ofIdle.incrementAndGet() < 0);
    start(now -> countTick(busy.get()));
    awaitTicks(700); // at least 3.5 seconds

    int before = ofIdle.get();
    awaitTicks(10);
    assertThat(ofIdle).hasValue(before);

    idle.wake();
    awaitTicks(10);
    assertThat(ofIdle).hasValueGreaterThan(before + 5);
  }

  @Test
  void tickerAtRest_ticksSeldomUntilItIsWoken() throws InterruptedException {
    Ticker.Entry entry = start(now -> countTick(false));
    long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
    while (!isNextTickFarAway()) {
      assertThat(deadline - System.nanoTime()).isPositive();
      boolean unused = ticks.tryAcquire(10, TimeUnit.MILLISECONDS);
    }

    ticks.drainPermits();
    entry.wake();

    assertThat(ticks.tryAcquire(10, 1, TimeUnit.MINUTES)).isTrue();
  }

  private boolean isNextTickFarAway() {
    return thread.getQueue().peek() instanceof Delayed next && next.getDelay(TimeUnit.HOURS) > 0;
  }

  @Test
  void longPauseDuringATick_isMeasuredAndEndsNoWork() throws InterruptedException {
    AtomicInteger calls = new AtomicInteger();
    AtomicLong longestPause = new AtomicLong();
    start(
        now -> {
          while (calls.get() == 0 && System.nanoTime() - now < 3_200_000_000L) {
            LockSupport.parkNanos(10_000_000); // like a garbage collection
          }
          calls.incrementAndGet();
          longestPause.accumulateAndGet(ticker.longestPause(now), Math::max);
          return countTick(true);
        });

    awaitTicks(10);

    assertThat(longestPause).hasValueGreaterThan(3_000_000_000L);
  }

  @Test
  void taskThatThrows_stopsNoOther() throws InterruptedException {
    AtomicBoolean thrown = new AtomicBoolean();
    start(
        now -> {
          if (!thrown.getAndSet(true)) {
            throw new AssertionError("planned failure of a task");
          }
          return false;
        });
    start(now -> countTick(true));

    awaitTicks(10);

    assertThat(failures).hasSize(1);
  }
}
