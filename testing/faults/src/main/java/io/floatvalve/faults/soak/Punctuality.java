package io.floatvalve.faults.soak;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** Counts how many good messages of a queue are handled within 5 seconds. Thread-safe. */
final class Punctuality {
  private static final long IN_TIME_NANOS = Duration.ofSeconds(5).toNanos();
  private static final double REQUIRED_SHARE = 0.95;

  record Result(int inTime, int all) {
    boolean isEnough() {
      return all > 0 && inTime >= REQUIRED_SHARE * all;
    }

    Result plus(Result other) {
      return new Result(inTime + other.inTime, all + other.all);
    }

    @Override
    public String toString() {
      return inTime + " of " + all + " good messages within 5 s";
    }
  }

  private final Map<Integer, Long> deadlines = new HashMap<>();
  private int inTime;

  synchronized void published(int number, long now) {
    deadlines.put(number, now + IN_TIME_NANOS);
  }

  synchronized void handled(int number, long now) {
    Long deadline = deadlines.get(number);
    if (deadline != null && now - deadline <= 0) {
      deadlines.remove(number);
      inTime++;
    }
  }

  /** Returns the result since the last call. Messages that still have time count in the next. */
  synchronized Result endPeriod(long now) {
    int open = deadlines.size();
    deadlines.values().removeIf(deadline -> now - deadline > 0);
    Result result = new Result(inTime, inTime + open - deadlines.size());
    inTime = 0;
    return result;
  }
}
