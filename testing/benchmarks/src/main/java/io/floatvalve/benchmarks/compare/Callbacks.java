package io.floatvalve.benchmarks.compare;

import io.floatvalve.benchmarks.library.Library;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The callbacks of one publisher, each of which blocks for some time. A plain client would run them
 * on the thread that reads from the broker, so its service passes them to a pool. That pool runs as
 * many at once as Floatvalve does.
 */
final class Callbacks {
  private static final int SLOW_MILLIS = 20;
  private static final int SLOW_AT_ONCE = 16;

  private final @Nullable ExecutorService pool;
  private volatile int millis;

  Callbacks(Library library, int millis) {
    this.millis = millis;
    pool =
        millis == 0 || library.letsCallbacksBlock()
            ? null
            : Executors.newFixedThreadPool(millis > SLOW_MILLIS ? SLOW_AT_ONCE : 1);
  }

  void add(CompletableFuture<Boolean> outcome, Consumer<Boolean> lastStep) {
    Consumer<Boolean> callback =
        confirmed -> {
          block();
          lastStep.accept(confirmed);
        };
    var unused =
        pool == null ? outcome.thenAccept(callback) : outcome.thenAcceptAsync(callback, pool);
  }

  private void block() {
    try {
      TimeUnit.MILLISECONDS.sleep(millis);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  void stopBlocking() {
    millis = 0;
  }

  /** Waits for the callbacks in the pool. */
  void close() {
    if (pool == null) {
      return;
    }
    pool.shutdown();
    try {
      boolean unused = pool.awaitTermination(Library.CLOSE_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
