package io.floatvalve.simulation;

import io.floatvalve.simulation.time.World;
import java.time.Duration;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/** Waits and threads for scenarios. All times are simulated seconds. */
public final class Time {
  /** An ordinary scenario fails if it takes longer. */
  static final Duration LIMIT = Duration.ofHours(3);

  private Time() {}

  public static double now() {
    return World.seconds();
  }

  public static Duration seconds(double seconds) {
    return Duration.ofNanos((long) (seconds * 1e9));
  }

  /** Ignores interrupts, as most JDBC drivers do. */
  public static void sleep(double seconds) {
    double end = now() + seconds;
    while (now() < end) {
      boolean unused = Thread.interrupted();
      LockSupport.parkNanos((long) Math.ceil((end - now()) * 1e9));
    }
  }

  /** Returns whether a condition has become true within this time. */
  public static boolean within(double seconds, BooleanSupplier condition) {
    double start = now();
    while (!condition.getAsBoolean()) {
      if (now() - start > seconds) {
        return false;
      }
      sleep(0.02 + (now() - start) / 100);
    }
    return true;
  }

  /** An exception of the task fails the scenario. */
  public static Thread inBackground(Runnable task) {
    Thread thread = new Thread(task, "application");
    thread.start();
    return thread;
  }
}
