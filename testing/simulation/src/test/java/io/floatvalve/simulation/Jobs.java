package io.floatvalve.simulation;

import io.floatvalve.Delivery;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;

/** The calls of a {@link RandomService}, and what the application itself knows about them. */
final class Jobs implements AutoCloseable {
  enum Spread {
    EVEN,
    /** The longest calls take eight times as long as the shortest. */
    UNEVEN,
    /** Three calls of four take a hundredth of the time, as with a cache. */
    TWO_KINDS
  }

  private final ScheduledThreadPoolExecutor timer =
      new ScheduledThreadPoolExecutor(1, new ThreadPoolExecutor.DiscardPolicy());
  private final List<CompletableFuture<Void>> hung = new ArrayList<>();
  private final SplittableRandom random;
  private final double longest;
  private final Spread spread;
  private final Runnable beforeChange;

  Predicate<Delivery<?>> fails = delivery -> false;
  int callsToHang;
  int running;
  int startedMessages;
  int finished;
  private int finishedLong;
  private int earlyRunning;
  private double lastEarlyEnd;

  /** {@code beforeChange} runs before a call starts or ends. */
  Jobs(SplittableRandom random, double longest, Spread spread, Runnable beforeChange) {
    this.random = random;
    this.longest = longest;
    this.spread = spread;
    this.beforeChange = beforeChange;
  }

  CompletableFuture<Void> call(List<? extends Delivery<?>> messages) {
    beforeChange.run();
    startedMessages += messages.size();
    running++;
    CompletableFuture<Void> end = new CompletableFuture<>();
    if (callsToHang > 0) {
      callsToHang--;
      hung.add(end);
    } else {
      endLater(end, messages.stream().anyMatch(fails));
    }
    return end;
  }

  private void endLater(CompletableFuture<Void> end, boolean failing) {
    boolean quick = spread == Spread.TWO_KINDS && random.nextInt(4) > 0;
    double share =
        spread == Spread.UNEVEN ? Math.pow(8, -random.nextDouble()) : random.nextDouble(0.9, 1);
    boolean early = spread == Spread.TWO_KINDS && !quick && finishedLong < 2;
    earlyRunning += early ? 1 : 0;
    Runnable finish =
        () -> {
          finishedLong += quick ? 0 : 1;
          earlyRunning -= early ? 1 : 0;
          lastEarlyEnd = early || finished == 0 ? Time.now() : lastEarlyEnd;
          finish(end, failing);
        };
    long nanos = Time.seconds(longest * share / (quick ? 100 : 1)).toNanos();
    var unused = timer.schedule(finish, nanos, TimeUnit.NANOSECONDS);
  }

  private void finish(CompletableFuture<Void> end, boolean failing) {
    beforeChange.run();
    running--;
    finished++;
    if (failing) {
      end.completeExceptionally(new IllegalStateException());
    } else {
      end.complete(null);
    }
  }

  /**
   * Returns whether a call runs that nobody can tell from a hung one: no call has finished yet, or
   * it is a long one among quick ones, and began before two long ones had finished.
   */
  boolean mayLookHung() {
    return (finished == 0 ? running : earlyRunning) > 0
        || (finished > 0 && Time.now() - lastEarlyEnd < RandomSetUp.SLACK);
  }

  boolean hasHungCall() {
    return !hung.isEmpty();
  }

  void endHungCalls() {
    callsToHang = 0;
    List<CompletableFuture<Void>> all = List.copyOf(hung);
    hung.clear();
    all.forEach(each -> finish(each, false));
  }

  /** Ends all calls, so that their threads can end. */
  @Override
  public void close() {
    endHungCalls();
    timer.shutdown();
  }
}
