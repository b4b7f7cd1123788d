package io.floatvalve.faults.partial;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The times at which messages have passed one point. Thread-safe. */
final class Progress {
  /** A single message now and then is no progress. */
  static final int MESSAGES = 10;

  private final List<Long> times = new ArrayList<>();

  synchronized void record(long nanos) {
    times.add(nanos);
  }

  synchronized boolean hasAdvancedSince(long nanos) {
    return times.stream().filter(time -> time > nanos).count() >= MESSAGES;
  }

  /** Returns the longest part of a time in which fewer than {@link #MESSAGES} have passed. */
  synchronized Duration longestStall(long fromNanos, long toNanos) {
    List<Long> marks = new ArrayList<>(List.of(fromNanos));
    times.stream().filter(time -> time > fromNanos && time < toNanos).sorted().forEach(marks::add);
    long longest = 0;
    for (int i = 0; i < marks.size(); i++) {
      long end = i + MESSAGES < marks.size() ? marks.get(i + MESSAGES) : toNanos;
      longest = Math.max(longest, end - marks.get(i));
    }
    return Duration.ofNanos(longest);
  }
}
