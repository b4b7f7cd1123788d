package io.floatvalve.pulsar.internal.retry;

import io.floatvalve.pulsar.internal.message.EntryId;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.pulsar.client.api.MessageIdAdv;

/**
 * Detects that the broker deletes the retries of one partition before they are due. A message TTL
 * does so, because it ignores the delivery time, and only the admin API would show the TTL.
 * Thread-safe.
 *
 * <p>A deletion moves the subscription's mark-delete position, up to which all messages count as
 * acknowledged, and a consumer can request that position. No consumer acknowledges a retry that is
 * not due. So if the position has passed such a retry, the broker has deleted it. This class keeps
 * a sample of the stored retries, and says when to request the position.
 *
 * <p>For example, a retry with a delay of 60 s is stored as entry 7. The position is requested
 * about once a second for 58 s. The last 2 s are left out, because clocks differ. If the position
 * has reached entry 7 after 20 s, the retry was deleted at an age of at most 20 s.
 *
 * <p>The retries that were stored before the detection are lost, as with {@code reconsumeLater} in
 * Pulsar's client. This class does not notice the deletion of dead letters, of retries with a delay
 * below about 3 seconds, or of retries from before the consumer's start.
 */
final class RetryDeletionDetector {
  /** Another consumer can handle a retry a little early, because clocks differ. */
  private static final long MARGIN_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final long MIN_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);
  private static final long MAX_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(25);
  private static final int SAMPLES_PER_DELAY = 50;

  private record Sample(MessageIdAdv id, long sentNanos, long watchedNanos) {
    long remainingNanos(long now) {
      return watchedNanos - (now - sentNanos);
    }
  }

  // The broker deletes the oldest first. So a retry matters only if it outlasts all earlier ones.
  private final Deque<Sample> samples = new ArrayDeque<>(); // guarded by this
  private long checkedNanos; // guarded by this

  synchronized void recordStored(MessageIdAdv id, Duration delay, long sentNanos) {
    long watched = TimeUnit.NANOSECONDS.convert(delay) - MARGIN_NANOS;
    Sample last = samples.peekLast();
    if (last == null) {
      checkedNanos = sentNanos;
    }
    long covered = last == null ? 0 : Math.max(0, last.remainingNanos(sentNanos));
    if (watched - watched / SAMPLES_PER_DELAY > covered) {
      samples.add(new Sample(id, sentNanos, watched));
    }
  }

  /** Returns whether the caller must request the mark-delete position now. */
  synchronized boolean startCheckIfDue(long now) {
    forgetDueRetries(now);
    Sample oldest = samples.peek();
    if (oldest == null) {
      return false;
    }
    long interval = Math.min(MAX_INTERVAL_NANOS, oldest.watchedNanos() / SAMPLES_PER_DELAY);
    if (now - checkedNanos < Math.max(MIN_INTERVAL_NANOS, interval)) {
      return false;
    }
    checkedNanos = now;
    return true;
  }

  /** Returns the age of the youngest retry that was deleted since the last call, if any. */
  synchronized Optional<Duration> ageOfDeleted(MessageIdAdv markDeletePosition, long now) {
    forgetDueRetries(now);
    Optional<Duration> age = Optional.empty();
    while (!samples.isEmpty() && !EntryId.isAfter(samples.element().id(), markDeletePosition)) {
      age = Optional.of(Duration.ofNanos(now - samples.remove().sentNanos()));
    }
    return age;
  }

  private void forgetDueRetries(long now) {
    while (!samples.isEmpty() && samples.element().remainingNanos(now) <= 0) {
      samples.remove();
    }
  }
}
