package io.floatvalve.benchmarks;

import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** The threads of a server, of which each publishes a message and waits for its confirm. */
final class WaitingThreads implements AutoCloseable {
  private static final int THREADS = 64;

  private final ExecutorService threads = Executors.newFixedThreadPool(THREADS);

  BulkSender onAll(BulkSender sender) {
    return (destination, lists) -> {
      Callable<String> task =
          () -> {
            sender.publish(destination, lists);
            return destination;
          };
      for (Future<String> each : threads.invokeAll(Collections.nCopies(THREADS, task))) {
        each.get();
      }
    };
  }

  @Override
  public void close() {
    threads.shutdown();
  }
}
