package io.floatvalve.internal.health;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;

/**
 * Stores the values of some counters about once a second. The difference between two of these
 * samples shows what happened in the last seconds. Not thread-safe.
 *
 * @param <T> the values of all counters at one moment
 */
public final class LastSeconds<T> {
  private static final long SAMPLE_EVERY_NANOS = 950_000_000L;
  private static final long RECENT_NANOS = 2_000_000_000L;
  private static final long MIN_AGE_NANOS = 500_000_000L;
  private static final int SAMPLES = 4;

  private record Sample<T>(long nanos, T counted) {}

  private final Deque<Sample<T>> samples = new ArrayDeque<>(SAMPLES);

  public LastSeconds(long nowNanos, T first) {
    samples.add(new Sample<>(nowNanos, first));
  }

  /** Returns whether the next sample is due. */
  public boolean isDue(long nowNanos) {
    return nowNanos - samples.getLast().nanos() >= SAMPLE_EVERY_NANOS;
  }

  /** Adds a sample and removes the oldest one if there are too many. */
  public void add(long nowNanos, T counted) {
    if (samples.size() == SAMPLES) {
      samples.removeFirst();
    }
    samples.add(new Sample<>(nowNanos, counted));
  }

  public T newest() {
    return samples.getLast().counted();
  }

  /** Returns a sample that is about two seconds old, or the oldest one. */
  public T twoSecondsAgo(long nowNanos) {
    Sample<T> found = samples.getFirst();
    for (Sample<T> each : samples) {
      if (nowNanos - each.nanos() >= RECENT_NANOS) {
        found = each;
      }
    }
    return found.counted();
  }

  /** Returns a sample that is about one second old, or the oldest one. */
  public T oneSecondAgo(long nowNanos) {
    Iterator<Sample<T>> backwards = samples.descendingIterator();
    Sample<T> found = backwards.next();
    if (nowNanos - found.nanos() < MIN_AGE_NANOS && backwards.hasNext()) {
      found = backwards.next();
    }
    return found.counted();
  }

  /** Returns whether a point in time is less than two seconds ago. */
  public static boolean isRecent(long nowNanos, long thenNanos) {
    return nowNanos - thenNanos < RECENT_NANOS;
  }
}
