package io.floatvalve.faults.deployments;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Measures how long instances are idle. A pause is a time in which an instance runs and a message
 * is due, but no instance has a call. Thread-safe.
 */
final class Pauses {
  private final long origin = System.nanoTime();
  private final Map<Integer, Long> dueAt = new HashMap<>();
  // For each running instance, when it started or when a call of it last began or ended.
  private final Map<Integer, Long> activeAt = new HashMap<>();
  private int calls;
  private long idleSince;
  private long longest;

  private long now() {
    return System.nanoTime() - origin;
  }

  synchronized void started(int instance) {
    if (activeAt.isEmpty()) {
      idleSince = now();
    }
    activeAt.put(instance, now());
  }

  synchronized void stopping(int instance) {
    activeAt.remove(instance);
  }

  synchronized void dueIn(int number, Duration delay) {
    dueAt.put(number, now() + delay.toNanos());
  }

  synchronized void handled(int number) {
    dueAt.remove(number);
  }

  synchronized void callBegan(int instance, int number) {
    Long due = dueAt.get(number);
    if (calls == 0 && due != null && !activeAt.isEmpty()) {
      longest = Math.max(longest, now() - Math.max(idleSince, due));
    }
    calls++;
    activeAt.replace(instance, now());
  }

  synchronized void callEnded(int instance) {
    calls--;
    idleSince = now();
    activeAt.replace(instance, now());
  }

  /** Returns the longest pause that a call has ended. */
  synchronized Duration longest() {
    return Duration.ofNanos(longest);
  }

  synchronized boolean areAllIdleFor(Duration time) {
    return calls == 0 && now() - idleSince >= time.toNanos();
  }

  synchronized boolean isOneIdleFor(Duration time) {
    return activeAt.values().stream().anyMatch(last -> now() - last >= time.toNanos());
  }
}
