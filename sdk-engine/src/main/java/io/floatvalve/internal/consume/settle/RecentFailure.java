package io.floatvalve.internal.consume.settle;

import java.time.Duration;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Remembers why something has last failed, such as storing a retry, so that {@code health()} can
 * report it while the problem lasts. The reason expires after the delay that the caller gives, plus
 * 10 seconds. So the finding ends by itself unless the failure repeats. Thread-safe.
 */
public final class RecentFailure {
  private static final long KEPT_NANOS = 10_000_000_000L;

  private record Last(String reason, long untilNanos) {}

  private volatile @Nullable Last last;

  /** The reason is kept until some seconds after the next attempt. */
  public void record(String reason, Duration untilNextAttempt) {
    last = new Last(reason, System.nanoTime() + untilNextAttempt.toNanos() + KEPT_NANOS);
  }

  public void clear() {
    last = null;
  }

  public Optional<String> reason(long now) {
    return Optional.ofNullable(last).filter(each -> now - each.untilNanos <= 0).map(Last::reason);
  }
}
