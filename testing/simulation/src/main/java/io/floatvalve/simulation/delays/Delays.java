package io.floatvalve.simulation.delays;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.lang.ref.WeakReference;
import java.util.Random;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Makes one thread sleep now and then, for 1 to 128 ms, as if the machine were busy. A thread
 * sleeps for at most a fifth of its time, so that tests with many messages still end. It does not
 * sleep while it holds a lock, because sixteen handlers would then keep that lock taken all the
 * time.
 */
public final class Delays {
  private static final int CALLS_PER_DELAY = 50;
  private static final int MAX_DOUBLINGS = 7;
  private static final int AWAKE_PER_ASLEEP = 4;

  private static final Random SEEDS = new Random();
  private static final ThreadLocal<Delays> OF_THREAD = ThreadLocal.withInitial(Delays::new);
  private static final LongAdder COUNT = new LongAdder();

  private final Random random = new Random(SEEDS.nextLong());
  private long awakeUntilNanos = System.nanoTime();
  private WeakReference<Object> outerLock = new WeakReference<>(null);

  private Delays() {}

  static void seed(long seed) {
    SEEDS.setSeed(seed);
  }

  static long count() {
    return COUNT.sum();
  }

  /** Called by the rewritten classes. */
  public static void maybeDelay() {
    Delays own = OF_THREAD.get();
    if (own.random.nextInt(CALLS_PER_DELAY) == 0
        && System.nanoTime() - own.awakeUntilNanos > 0
        && !own.holdsLock()) {
      own.sleep(1L << own.random.nextInt(MAX_DOUBLINGS + 1));
    }
  }

  /** Called by the rewritten classes when they take a lock or a monitor. */
  public static void takes(Object lock) {
    Delays own = OF_THREAD.get();
    if (!own.holdsLock()) {
      own.outerLock = new WeakReference<>(lock);
    }
  }

  private boolean holdsLock() {
    Object lock = outerLock.get();
    return lock instanceof ReentrantLock reentrant
        ? reentrant.isHeldByCurrentThread()
        : lock != null && Thread.holdsLock(lock);
  }

  private void sleep(long millis) {
    try {
      Thread.sleep(millis); // parking would use up a permit that is meant for the caller
      COUNT.increment();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    awakeUntilNanos = System.nanoTime() + MILLISECONDS.toNanos(AWAKE_PER_ASLEEP * millis);
  }
}
