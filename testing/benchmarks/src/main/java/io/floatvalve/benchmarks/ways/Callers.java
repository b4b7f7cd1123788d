package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.Threads;
import java.util.Collections;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;

/** Threads that share the messages of a run, and make one blocking call for each. */
record Callers(int threads, boolean isVirtual) {
  static Callers platform(int threads) {
    return new Callers(threads, false);
  }

  /** One virtual thread for each message. */
  static Callers virtual() {
    return new Callers(Integer.MAX_VALUE, true);
  }

  static boolean hasVirtualThreads() {
    return Runtime.version().feature() >= 21;
  }

  Progress measure(Trial trial, Threads.TaskFor<Integer> call) throws Exception {
    call.run(0); // A client may connect only for its first message.
    ExecutorService executor = newExecutor();
    trial.closeLater(executor::shutdownNow);
    // Virtual threads all send before the first is confirmed, so no part is a warm-up.
    Progress progress = isVirtual ? Progress.withoutWarmUp(trial.messages) : trial.progress();
    AtomicInteger next = new AtomicInteger();
    Callable<Progress> caller =
        () -> {
          for (int number; (number = next.getAndIncrement()) < trial.messages; ) {
            call.run(number);
            progress.countMessage(number);
            if (isVirtual) {
              break;
            }
          }
          return progress;
        };
    int count = Math.min(threads, trial.messages);
    for (Future<Progress> each : executor.invokeAll(Collections.nCopies(count, caller))) {
      each.get();
    }
    progress.awaitAllMessages();
    return progress;
  }

  /** Uses reflection, because the project is compiled for Java 17. */
  private ExecutorService newExecutor() throws ReflectiveOperationException {
    return isVirtual
        ? (ExecutorService)
            Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null)
        : Executors.newFixedThreadPool(threads);
  }
}
