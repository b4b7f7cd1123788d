package io.floatvalve.benchmarks;

import java.util.Collection;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;

/** Runs blocking work, each piece on a thread of its own. */
public final class Threads {
  public interface Task {
    void run() throws Exception;
  }

  public interface TaskFor<T> {
    void run(T item) throws Exception;
  }

  private Threads() {}

  public static CompletableFuture<Void> start(Task task) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            task.run();
          } catch (Exception e) {
            throw new CompletionException(e);
          }
        },
        work -> new Thread(work, "benchmark").start());
  }

  /** Waits for all items, also if one fails. */
  public static <T> void forEach(Collection<T> items, TaskFor<T> task) {
    CompletableFuture.allOf(
            items.stream()
                .map(each -> start(() -> task.run(each)))
                .toArray(CompletableFuture<?>[]::new))
        .join();
  }
}
