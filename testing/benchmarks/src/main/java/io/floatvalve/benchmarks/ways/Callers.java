package io.floatvalve.benchmarks.ways;

import io.floatvalve.benchmarks.Progress;
import io.floatvalve.benchmarks.Threads;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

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

  /** The first calls are not measured, because a client may open a channel for each thread. */
  Progress measure(Trial trial, Threads.TaskFor<Integer> call) throws Exception {
    ExecutorService executor = newExecutor();
    trial.closeLater(executor::shutdownNow);
    callAll(executor, isVirtual ? 1 : threads, call);
    return Progress.of(trial.messages, () -> callAll(executor, trial.messages, call));
  }

  /** Returns the number of calls, and throws if one has failed. */
  private int callAll(ExecutorService executor, int calls, Threads.TaskFor<Integer> call)
      throws InterruptedException, ExecutionException {
    int callers = Math.min(threads, calls);
    List<Callable<Integer>> shares = new ArrayList<>();
    for (int caller = 0; caller < callers; caller++) {
      int first = caller;
      shares.add(
          () -> {
            int done = 0;
            for (int number = first; number < calls; number += callers, done++) {
              call.run(number);
            }
            return done;
          });
    }
    int total = 0;
    for (Future<Integer> share : executor.invokeAll(shares)) {
      total += share.get();
    }
    return total;
  }

  /** Uses reflection, because the project is compiled for Java 17. */
  private ExecutorService newExecutor() throws ReflectiveOperationException {
    return isVirtual
        ? (ExecutorService)
            Executors.class.getMethod("newVirtualThreadPerTaskExecutor").invoke(null)
        : Executors.newFixedThreadPool(threads);
  }
}
