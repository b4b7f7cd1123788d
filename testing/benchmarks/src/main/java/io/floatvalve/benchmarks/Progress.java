package io.floatvalve.benchmarks;

import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Counts the messages of a run, and measures their rate. */
public final class Progress {
  private static final long LIMIT_SECONDS = 120;

  private record Moment(long nanos, CpuTime cpu) {
    static Moment now() {
      return new Moment(System.nanoTime(), CpuTime.now());
    }
  }

  private final int total;
  private final int leftOut;
  private final AtomicInteger done = new AtomicInteger();
  private final CountDownLatch complete = new CountDownLatch(1);
  private final Moment start = Moment.now();
  private volatile Moment begin = start;
  private volatile Moment end = begin;

  private Progress(int total, int leftOut) {
    this.total = total;
    this.leftOut = leftOut;
  }

  /** Starts a run whose first quarter is not measured, because it includes opening the clients. */
  public static Progress afterAQuarter(int total) {
    return new Progress(total, total / 4);
  }

  /** Starts a run that is measured from now on. */
  public static Progress fromNow(int total) {
    return new Progress(total, 0);
  }

  /** Measures all of a task, and throws unless it returns this number of messages. */
  public static Progress of(int total, Callable<Integer> task) throws Exception {
    Progress progress = fromNow(total);
    int reported = task.call();
    progress.end = Moment.now();
    if (reported != total) {
      throw new IllegalStateException(
          "Expected %d messages, but got %d".formatted(total, reported));
    }
    return progress;
  }

  public int total() {
    return total;
  }

  public int done() {
    return done.get();
  }

  /** Records that a message was confirmed or handled. */
  public void countMessage() {
    int count = done.incrementAndGet();
    if (count == leftOut) {
      begin = Moment.now();
    } else if (count == total) {
      end = Moment.now();
      complete.countDown();
    }
  }

  /** Waits until all messages were confirmed or handled. */
  public void awaitAllMessages() throws InterruptedException {
    if (!complete.await(LIMIT_SECONDS, TimeUnit.SECONDS)) {
      throw new IllegalStateException(
          "only %s of %s messages were finished after %s s".formatted(done, total, LIMIT_SECONDS));
    }
  }

  /** Returns how long the measured part has lasted. */
  public double seconds() {
    return (end.nanos() - begin.nanos()) / 1e9;
  }

  /** Returns the messages per second of the whole run, including what is otherwise left out. */
  public double rateWithTheStart() {
    return total * 1e9 / (end.nanos() - start.nanos());
  }

  /** Returns the number of messages in the measured part. */
  public int measured() {
    return total - leftOut;
  }

  public Map<String, Long> cpuNanosByThread() {
    return end.cpu().nanosByThreadSince(begin.cpu());
  }
}
