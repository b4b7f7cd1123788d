package io.floatvalve.internal.rate;

import io.floatvalve.RateLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Combines the rate limits of one publisher or consumer: a message is delayed until all of them
 * allow it. Each limit has a {@link Reservation} for the waiting message, so that asking again does
 * not use it up twice, and a {@link LimitMeter}.
 *
 * <p>A message passes the lowest limit first, and only then reserves its turn in the next one. A
 * turn that it reserved sooner would pass while it waits, and all who share the higher limit could
 * then start together. Not thread-safe.
 */
public final class RateLimits {
  private static final long TRY_AGAIN_NANOS = 100_000_000;

  private final List<EvenRateLimit> limits;
  private final Reservation[] reservations;
  private final LimitMeter[] meters;
  private final boolean dependOnPartition;
  private @Nullable Reservation awaited; // what has delayed the last message that has asked

  /**
   * Combines rate limits.
   *
   * @param limits created by the methods of {@link RateLimit}. Publishers and consumers that use
   *     the same objects share their rates
   */
  public RateLimits(List<RateLimit> limits, long now) {
    this(limits, /* ofBatches= */ false, now);
  }

  /** {@code ofBatches} says that they belong to a consumer with a batch handler. */
  public RateLimits(List<RateLimit> limits, boolean ofBatches, long now) {
    this.limits = limitersOf(limits);
    this.reservations =
        this.limits.stream()
            .map(each -> new Reservation(each, ofBatches))
            .toArray(Reservation[]::new);
    this.meters =
        this.limits.stream().map(each -> new LimitMeter(each, now)).toArray(LimitMeter[]::new);
    this.dependOnPartition = this.limits.stream().anyMatch(EvenRateLimit::isByPartition);
  }

  private static List<EvenRateLimit> limitersOf(List<RateLimit> limits) {
    List<EvenRateLimit> limiters = new ArrayList<>();
    for (RateLimit each : limits) {
      if (!(each instanceof EvenRateLimit.Source source)) {
        throw new IllegalArgumentException(
            "rate limits must be created with the static methods of RateLimit, not by "
                + each.getClass());
      }
      limiters.add(source.limiter());
    }
    return limiters;
  }

  /** Returns the time between two messages under the lowest limit on messages, or zero. */
  public static Duration interval(List<RateLimit> limits) {
    return Duration.ofMillis(Math.round(1e3 / lowest(limitersOf(limits), false)));
  }

  public boolean isEmpty() {
    return limits.isEmpty();
  }

  /** Returns whether one of the limits applies to each partition separately. */
  public boolean dependOnPartition() {
    return dependOnPartition;
  }

  /** Returns the lowest limit on messages per second; infinite if there is none. */
  public double messagesPerSecond() {
    return lowest(limits, false);
  }

  /** Returns the lowest limit on payload bytes per second; infinite if there is none. */
  public double bytesPerSecond() {
    return lowest(limits, true);
  }

  private static double lowest(List<EvenRateLimit> limits, boolean ofBytes) {
    return limits.stream()
        .filter(each -> each.countsBytes() == ofBytes)
        .mapToDouble(EvenRateLimit::perSecond)
        .min()
        .orElse(Double.POSITIVE_INFINITY);
  }

  /**
   * Returns the nanoseconds until a message may be sent; 0 if it may be sent now. If the result is
   * above 0, the caller must call this method again after that time.
   *
   * @param message the message; used only to recognise a repeated call for the same message
   * @param bytes the size of its payload
   * @param partition the partition of the topic to which the message is sent
   */
  public long nanosUntilAdmitted(Object message, int bytes, String partition, long now) {
    return nanosUntilAdmitted(message, bytes, partition, 0, now);
  }

  /**
   * The same for a message of a batch, which may take the {@link UnusedTurns} of {@code
   * missedNanos}.
   */
  public long nanosUntilAdmitted(
      Object message, int bytes, String partition, long missedNanos, long now) {
    sortLowestFirst(bytes);
    for (int i = 0; i < reservations.length; i++) {
      Reservation next = reservations[i];
      boolean reserved = next.makeFor(message, bytes, partition, missedNanos, now);
      long wait = reserved ? next.nanosLeft(now) : TRY_AGAIN_NANOS;
      if (wait > 0) {
        for (int earlier = 0; earlier < i; earlier++) {
          reservations[earlier].postponeTo(now + wait);
        }
        awaited = next;
        return wait;
      }
    }
    awaited = null;
    for (int i = 0; i < reservations.length; i++) {
      reservations[i].use(now);
      meters[i].add(bytes, partition, now);
    }
    return 0;
  }

  /** Which limit is lower can depend on the size of the message. */
  private void sortLowestFirst(int bytes) {
    for (int i = 1; i < reservations.length; i++) {
      for (int j = i; j > 0 && reservations[j].isLowerThan(reservations[j - 1], bytes); j--) {
        Reservation lower = reservations[j];
        reservations[j] = reservations[j - 1];
        reservations[j - 1] = lower;
      }
    }
  }

  /** Must be called when a batch handler gets the messages that were admitted. */
  public void batchStarts(long now) {
    for (Reservation each : reservations) {
      each.batchStarts(now);
    }
  }

  /** Returns how long the waiting message lacks only space in the last period, or 0. */
  public long nanosUntilSpace(long now) {
    return awaited != null && awaited.lacksSpace() ? Math.max(0, awaited.nanosLeft(now)) : 0;
  }

  /**
   * Returns whether the size of a message alone delays it for more than {@code nanos}. A
   * reservation cannot be undone, so such a message would delay later ones in vain. Returns false
   * if the message already has a reservation.
   */
  public boolean needsLongerThan(long nanos, Object message, int bytes) {
    for (Reservation each : reservations) {
      if (each.wouldTakeLongerThan(nanos, message, bytes)) {
        return true;
      }
    }
    return false;
  }

  /** Returns the use of the limit that is closest to being reached, or null if there is none. */
  public @Nullable Peaks peaks(long now) {
    return Stream.of(meters)
        .map(each -> each.peaks(now))
        .max(Comparator.comparingDouble(Peaks::share))
        .orElse(null);
  }

  /** Returns whether the last period of a limit has used at least this share of it. */
  public boolean haveJustUsed(double share, long now) {
    for (LimitMeter each : meters) {
      if (each.lastShare(now) >= share) {
        return true;
      }
    }
    return false;
  }
}
