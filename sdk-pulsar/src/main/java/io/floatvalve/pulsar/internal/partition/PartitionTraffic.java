package io.floatvalve.pulsar.internal.partition;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures the messages of one partition, so that {@link PrefetchShares} can give the permits to
 * the partitions that use them. It counts messages when they are taken for a handler, because more
 * permits do not help a partition whose messages only wait.
 */
final class PartitionTraffic {
  private static final long RECENT_ARRIVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MIN_PERIOD_NANOS = TimeUnit.MILLISECONDS.toNanos(20);
  private static final long MAX_GAP_NANOS = TimeUnit.MILLISECONDS.toNanos(300);
  private static final double DECAY_NANOS = 200e6;
  private static final double SIZE_FALL = 0.02;
  private static final int MESSAGES_AFTER_CHUNKS = 32;

  private record Chunked(int largest, long arrived, long nanos) {}

  // Written by one thread of Pulsar's client at a time.
  private final AtomicLong arrived = new AtomicLong();
  private final AtomicInteger messageBytes = new AtomicInteger();
  private volatile long lastArrivalNanos;
  private volatile Chunked chunked = new Chunked(0, 0, 0);

  // Guarded by the lock of `Partitions`.
  private long taken;
  private long takenNanos;
  private double recentlyTaken; // at `takenNanos`
  private long busyPeriods;

  void recordArrival(int bytes, long now) {
    lastArrivalNanos = now;
    arrived.lazySet(arrived.get() + 1);
    messageBytes.lazySet(Math.max(bytes, (int) (messageBytes.get() * (1 - SIZE_FALL))));
  }

  /** Must be called after {@link #recordArrival} for a chunked message. */
  void recordChunked(int bytes, long now) {
    chunked = new Chunked(Math.max(bytes, largestRecentChunked(now)), arrived(), now);
  }

  /**
   * Returns the size of the largest recent chunked message, or 0. Time alone does not end them,
   * because the next message of a quiet partition is probably like its last.
   */
  int largestRecentChunked(long now) {
    Chunked last = chunked;
    boolean ended =
        arrived() - last.arrived >= MESSAGES_AFTER_CHUNKS
            && now - last.nanos >= RECENT_ARRIVAL_NANOS;
    return ended ? 0 : last.largest;
  }

  void forgetLastArrival(long now) {
    lastArrivalNanos = now - RECENT_ARRIVAL_NANOS;
  }

  long arrived() {
    return arrived.get();
  }

  long lastArrivalNanos() {
    return lastArrivalNanos;
  }

  boolean hasRecentArrival(long now) {
    return now - lastArrivalNanos < RECENT_ARRIVAL_NANOS;
  }

  /** Estimates the size of the next messages. It rises at once, and falls slowly. */
  int messageBytes() {
    return messageBytes.get();
  }

  /** Ends a period. Must be called about every 50 ms while messages are taken. */
  void measure(long takenSoFar, long now) {
    if (takenSoFar == taken) {
      busyPeriods = now - takenNanos > MAX_GAP_NANOS ? 0 : busyPeriods;
    } else if (busyPeriods == 0 || now - takenNanos >= MIN_PERIOD_NANOS) {
      recentlyTaken = recentlyTaken(now) + (double) (takenSoFar - taken);
      taken = takenSoFar;
      takenNanos = now;
      busyPeriods++;
    }
  }

  /** Returns about how many messages were taken in the last 200 ms. */
  double recentlyTaken(long now) {
    return busyPeriods == 0
        ? 0
        : recentlyTaken * Math.exp((double) (takenNanos - now) / DECAY_NANOS);
  }

  /** Counts the periods in which messages were taken, since the last gap of 300 ms. */
  long busyPeriods() {
    return busyPeriods;
  }
}
