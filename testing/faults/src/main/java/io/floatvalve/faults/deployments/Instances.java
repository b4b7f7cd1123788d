package io.floatvalve.faults.deployments;

import java.util.Collections;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** The running instances of a service. Those of one step start or stop at the same time. */
final class Instances {
  interface Factory {
    Instance start(int number) throws Exception;
  }

  private final Factory factory;
  private final Pauses pauses;
  private final ExecutorService threads;
  private final NavigableMap<Integer, Instance> running = new ConcurrentSkipListMap<>();
  private final AtomicInteger next = new AtomicInteger();

  Instances(Factory factory, Pauses pauses, ExecutorService threads) {
    this.factory = factory;
    this.pauses = pauses;
    this.threads = threads;
  }

  void start(int count) throws Exception {
    atOnce(
        count,
        () -> {
          int number = next.getAndIncrement();
          running.put(number, factory.start(number));
          pauses.started(number);
          return number;
        });
  }

  void stopOldest(int count) throws Exception {
    atOnce(
        count,
        () -> {
          var oldest = Objects.requireNonNull(running.pollFirstEntry());
          pauses.stopping(oldest.getKey());
          oldest.getValue().stop();
          return oldest.getKey();
        });
  }

  void stopAll() throws Exception {
    stopOldest(running.size());
  }

  void restartAll() throws Exception {
    int count = running.size();
    stopAll();
    start(count);
  }

  private void atOnce(int count, Callable<Integer> step) throws Exception {
    for (Future<?> each :
        threads.invokeAll(Collections.nCopies(count, step), 3, TimeUnit.MINUTES)) {
      each.get();
    }
  }
}
