package io.floatvalve.benchmarks.trouble;

import io.floatvalve.benchmarks.library.Library;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** One thread of a service that publishes on a fixed schedule, before and during a trouble. */
final class Traffic {
  static final int CALM_SECONDS = 5;
  static final int TROUBLE_SECONDS = 15;
  private static final long SECOND = 1_000_000_000L;

  private final int perSecond;
  private final CyclicBarrier ready;
  private final CyclicBarrier troubleBegins;
  private final List<CompletableFuture<Boolean>> outcomes = new ArrayList<>();
  private long longestCall;
  private long confirmed;

  Traffic(int perSecond, CyclicBarrier ready, CyclicBarrier troubleBegins) {
    this.perSecond = perSecond;
    this.ready = ready;
    this.troubleBegins = troubleBegins;
  }

  /** Returns when all messages have an outcome, or 35 s after the last one. */
  Traffic run(Library.Sender sender) throws Exception {
    sender.sendAsync(0).get(1, TimeUnit.MINUTES);
    ready.await(2, TimeUnit.MINUTES);
    publishFor(CALM_SECONDS, sender);
    outcomes.clear();
    longestCall = 0;
    troubleBegins.await(2, TimeUnit.MINUTES);
    publishFor(TROUBLE_SECONDS, sender);
    CompletableFuture.allOf(outcomes.toArray(CompletableFuture<?>[]::new))
        .completeOnTimeout(null, 35, TimeUnit.SECONDS)
        .join();
    confirmed = outcomes.stream().filter(each -> each.getNow(false)).count();
    return this;
  }

  /** After a call that waits, the thread catches up. What is left at the end is never published. */
  private void publishFor(int seconds, Library.Sender sender) throws Exception {
    long start = System.nanoTime();
    for (long i = 0; i < (long) seconds * perSecond; i++) {
      LockSupport.parkNanos(start + i * SECOND / perSecond - System.nanoTime());
      long called = System.nanoTime();
      if (called - start > seconds * SECOND + SECOND / 10) {
        return;
      }
      outcomes.add(sender.sendAsync(0));
      longestCall = Math.max(longestCall, System.nanoTime() - called);
    }
  }

  long confirmed() {
    return confirmed;
  }

  /** Returns the confirmed messages, the other outcomes, and the longest call in seconds. */
  String cell() {
    return String.format(
        Locale.ROOT, "%,d; %,d; %.2f", confirmed, outcomes.size() - confirmed, longestCall / 1e9);
  }
}
