package io.floatvalve.benchmarks.fleet;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** The time of a run. When the clock stops, all who sleep on it wake up. Thread-safe. */
final class RunClock {
  private static final double NANOS = 1e9;
  private static final int START_LIMIT_SECONDS = 120;

  private final CompletableFuture<Long> started = new CompletableFuture<>();
  private final CountDownLatch stopped = new CountDownLatch(1);

  /** Only the first call has an effect. */
  void start() {
    started.complete(System.nanoTime());
  }

  void awaitStart() throws Exception {
    started.get(START_LIMIT_SECONDS, TimeUnit.SECONDS);
  }

  /** Returns the seconds since the start, or 0 before it. */
  double now() {
    return started.isDone() ? (System.nanoTime() - started.join()) / NANOS : 0;
  }

  /** Returns false, at once, if the clock is stopped. */
  boolean sleep(double seconds) {
    try {
      return !stopped.await((long) (seconds * NANOS), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("The thread was interrupted", e);
    }
  }

  boolean sleepUntil(double second) {
    return sleep(second - now());
  }

  void stop() {
    stopped.countDown();
  }
}
