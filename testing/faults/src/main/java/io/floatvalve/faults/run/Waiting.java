package io.floatvalve.faults.run;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Waits that end by themselves. */
public final class Waiting {
  private Waiting() {}

  /** Returns whether the condition was met within the limit. */
  public static boolean until(BooleanSupplier condition, Duration limit)
      throws InterruptedException {
    long start = System.nanoTime();
    while (!condition.getAsBoolean()) {
      if (System.nanoTime() - start >= limit.toNanos()) {
        return false;
      }
      TimeUnit.MILLISECONDS.sleep(50);
    }
    return true;
  }
}
