package io.floatvalve.internal.consume.statistics;

import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.latency.LatencyRecorder;
import io.floatvalve.internal.latency.LatencySnapshot;
import io.floatvalve.internal.latency.LatencyView;
import io.floatvalve.internal.spi.Received;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.locks.Lock;

/**
 * Records how long the messages of a consumer take, in one histogram for each stage: from
 * publishing to arrival, from being stored at the broker to arrival, waiting for a handler, in the
 * handler, and from publishing to the end of the last attempt. {@code latency()}, the metrics and
 * the health rules read them. Failed calls and retried messages are also recorded on their own, so
 * that a report can tell failures from slowness.
 *
 * <p>Stages that begin on another machine are measured with the wall clock, and the others with
 * {@link System#nanoTime}. Guarded by the consumer's lock, except {@link #snapshot}.
 */
public final class ConsumerLatency {
  private static final long MAX_READ_NANOS = 1_000_000;

  private final LatencyRecorder publishedArrived;
  private final LatencyRecorder storedArrived;
  private final LatencyRecorder arrivedStarted;
  private final LatencyRecorder startedHandled;
  private final LatencyRecorder publishedHandled;
  private final LatencyRecorder failed;
  private final LatencyRecorder outage;
  private final LatencyRecorder undecodable;
  private final LatencyRecorder retried;

  private long clockDifferenceNanos;

  ConsumerLatency(Lock lock) {
    publishedArrived = new LatencyRecorder("published-arrived", lock);
    storedArrived = new LatencyRecorder("stored-arrived", lock);
    arrivedStarted = new LatencyRecorder("arrived-started", lock);
    startedHandled = new LatencyRecorder("started-handled", lock);
    publishedHandled = new LatencyRecorder("published-handled", lock);
    failed = new LatencyRecorder(LatencyView.FAILED, lock);
    outage = new LatencyRecorder(LatencyView.OUTAGE, lock);
    undecodable = new LatencyRecorder(LatencyView.UNDECODABLE, lock);
    retried = new LatencyRecorder(LatencyView.RETRIED, lock);

    measureClockDifference();
  }

  /** Measures the difference between the wall clock and {@link System#nanoTime}. */
  public void measureClockDifference() {
    long before = System.nanoTime();
    Instant wall = Instant.now();
    // Ignore the result if the thread was paused between reading the two clocks.
    boolean accurate = System.nanoTime() - before < MAX_READ_NANOS;
    if (accurate || clockDifferenceNanos == 0) {
      clockDifferenceNanos = nanos(wall) - before;
    }
  }

  private static long nanos(Instant at) {
    return at.getEpochSecond() * 1_000_000_000L + at.getNano();
  }

  /** Must be called when a message is passed to a handler. */
  void recordStart(InboundDelivery d, long now) {
    if (d.isRetry()) {
      return; // it has waited for its delay, which says nothing about the broker or the handlers
    }
    Received message = d.received();
    long arrived = d.arrivedNanos();
    // The difference is negative if the message arrived after `now` was read.
    arrivedStarted.record(Math.max(0, now - arrived));
    long published = message.publishedMillis();
    if (published > 0) {
      publishedArrived.record(nanosBetween(published, arrived));
    }
    long stored = message.storedMillis();
    if (stored > 0) {
      storedArrived.record(nanosBetween(stored, arrived));
    }
  }

  /** Must be called when a handler is done with a message. */
  void recordCall(long nanos, boolean hasFailed, boolean inOutage) {
    startedHandled.record(nanos);
    if (hasFailed) {
      failed.record(nanos);
    }
    if (inOutage) {
      outage.record(nanos);
    }
  }

  /** Must follow {@link #recordCall} if the message could not be decoded. */
  void recordUndecodable(long nanos) {
    undecodable.record(nanos);
  }

  /** Must be called when a message has succeeded, or the consumer gives up on it. */
  void recordLastAttempt(InboundDelivery d, long now) {
    long published = d.received().publishedMillis();
    if (published > 0) {
      long nanos = nanosBetween(published, now);
      publishedHandled.record(nanos);
      if (d.isRetry()) {
        retried.record(nanos);
      }
    }
  }

  /**
   * Returns the nanoseconds from {@code wallMillis} to {@code nanoTime}. Negative if the clock of
   * the publisher or broker is ahead.
   */
  private long nanosBetween(long wallMillis, long nanoTime) {
    return nanoTime + clockDifferenceNanos - wallMillis * 1_000_000;
  }

  public LatencySnapshot snapshot() {
    return LatencyRecorder.snapshot(
        List.of(
            publishedArrived,
            storedArrived,
            arrivedStarted,
            startedHandled,
            publishedHandled,
            failed,
            outage,
            undecodable,
            retried));
  }
}
