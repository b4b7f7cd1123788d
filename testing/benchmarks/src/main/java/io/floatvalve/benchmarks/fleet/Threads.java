package io.floatvalve.benchmarks.fleet;

import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Runs blocking work, each piece on a thread of its own. */
final class Threads {
  interface Task {
    void run() throws Exception;
  }

  interface TaskFor<T> {
    void run(T item) throws Exception;
  }

  private Threads() {}

  static CompletableFuture<Void> start(Task task) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            task.run();
          } catch (Exception e) {
            throw new CompletionException(e);
          }
        },
        work -> new Thread(work, "fleet").start());
  }

  /** Waits for all items, also if one fails. */
  static <T> void forEach(Collection<T> items, TaskFor<T> task) {
    CompletableFuture.allOf(
            items.stream()
                .map(each -> start(() -> task.run(each)))
                .toArray(CompletableFuture<?>[]::new))
        .join();
  }
}
