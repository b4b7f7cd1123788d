package io.floatvalve.benchmarks.library;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Collects the messages for one call, for the services that poll. */
final class Batches {
  private static final Duration POLL = Duration.ofMillis(50);

  interface Source<T> {
    @Nullable T poll(Duration timeout) throws InterruptedException;
  }

  private Batches() {}

  /** Returns when the batch is full, has waited long enough, or the service closes. */
  static <T> List<T> collect(Usage usage, Source<T> source, BooleanSupplier isOpen)
      throws InterruptedException {
    List<T> batch = new ArrayList<>();
    long firstNanos = 0;
    while (batch.size() < usage.batchSize
        && isOpen.getAsBoolean()
        && (batch.isEmpty() || System.nanoTime() - firstNanos < usage.batchWait.toNanos())) {
      T next = source.poll(POLL);
      if (next != null) {
        firstNanos = batch.isEmpty() ? System.nanoTime() : firstNanos;
        batch.add(next);
      }
    }
    return batch;
  }
}
