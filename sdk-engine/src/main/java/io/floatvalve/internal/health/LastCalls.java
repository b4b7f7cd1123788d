package io.floatvalve.internal.health;

import java.time.Duration;
import java.util.Arrays;
import java.util.Comparator;
import java.util.stream.IntStream;

/**
 * Remembers how long the last 100 calls of a handler took, to tell a call that hangs from one that
 * is only long. Not thread-safe.
 *
 * <p>A call may take ten times as long as three quarters of them did, and three times as long as
 * the second longest. It may also take three times as long as any call since the start, but that
 * allows at most {@code handlerWarning}. For example, if calls take 20 ms and one took 10 minutes,
 * the limit is 30 s. If all take 10 s, it is 100 s. Until ten calls have ended, a call may take ten
 * times as long as the longest one, so a first call of 8 s allows 80 s.
 *
 * <p>Several calls that have hung raise the limit until a hundred others have followed, because a
 * service whose calls are of two kinds looks the same.
 */
public final class LastCalls {
  private static final int KEPT = 100;
  private static final int LATEST = 20;
  private static final int MIN_CALLS_FOR_AN_OUTLIER = 10;
  private static final int MIN_MESSAGES = 20;
  private static final int USUAL_FACTOR = 10;
  private static final int RARE_FACTOR = 3;
  private static final Duration MIN_OVERDUE = Duration.ofSeconds(3);

  private final long[] starts = new long[KEPT];
  private final long[] durations = new long[KEPT];
  private long calls;
  private long messages;
  private long lastStartNanos;
  private long longestEver;

  /**
   * What the calls so far say about the next one.
   *
   * @param longest how long a call may take; zero before the first one has ended
   * @param overdue the time after which a message is {@link ConsumerSnapshot.Overdue}
   * @param isEstablished whether enough messages were handled to know what is usual
   */
  public record Expectation(Duration longest, Duration overdue, boolean isEstablished) {}

  /** Records the call of a message. The messages of a batch start together, and are one call. */
  public void record(long startNanos, long endNanos) {
    if (calls == 0 || startNanos != lastStartNanos) {
      calls++;
    }
    messages++;
    lastStartNanos = startNanos;
    int index = (int) ((calls - 1) % KEPT);
    starts[index] = startNanos;
    durations[index] = endNanos - startNanos;
    longestEver = Math.max(longestEver, endNanos - startNanos);
  }

  public Expectation expectation(Duration handlerWarning) {
    long rare = Math.min(RARE_FACTOR * longestEver, handlerWarning.toNanos());
    Duration longest = Duration.ofNanos(Math.max(longestOfRecent(), rare));
    boolean isEstablished = messages >= MIN_MESSAGES;
    Duration least = isEstablished ? MIN_OVERDUE : handlerWarning;
    return new Expectation(longest, longest.compareTo(least) > 0 ? longest : least, isEstablished);
  }

  private long longestOfRecent() {
    long[] sorted = Arrays.copyOf(durations, (int) Math.min(calls, KEPT));
    Arrays.sort(sorted);
    int count = sorted.length;
    if (count < MIN_CALLS_FOR_AN_OUTLIER) {
      return count == 0 ? 0 : USUAL_FACTOR * sorted[count - 1];
    }
    return Math.max(USUAL_FACTOR * sorted[3 * count / 4], RARE_FACTOR * sorted[count - 2]);
  }

  /**
   * Returns the 20 calls that have started last. Those that end last in a burst are its longest.
   */
  public Latest latest() {
    long[] sorted =
        IntStream.range(0, (int) Math.min(calls, KEPT))
            .boxed()
            .sorted(Comparator.comparingLong(i -> lastStartNanos - starts[i]))
            .limit(LATEST)
            .mapToLong(i -> durations[i])
            .sorted()
            .toArray();
    if (sorted.length == 0) {
      return new Latest(0, Duration.ZERO, Duration.ZERO);
    }
    long median = sorted[(sorted.length - 1) / 2];
    return new Latest(sorted.length, Duration.ofNanos(sorted[0]), Duration.ofNanos(median));
  }

  /** The latest calls, however long ago they were. */
  public record Latest(int count, Duration shortest, Duration p50) {}
}
