package io.floatvalve.internal.flow;

import io.floatvalve.internal.flow.BackOffRule.OutageFailure;
import org.jspecify.annotations.Nullable;

/**
 * What a message remembers of its outage failures, from one attempt to the next.
 *
 * @param last its last outage failure, or null
 * @param firstNanos when its {@code maxOutage} has begun, or null
 */
public record OutageHistory(@Nullable OutageFailure last, @Nullable Long firstNanos) {
  public static final OutageHistory NONE = new OutageHistory(null, null);

  public boolean hasFailed() {
    return last != null;
  }

  /** See {@link OutageFailure#keepsFailing}. */
  public boolean keepsFailing() {
    return last != null && last.keepsFailing();
  }

  /** Returns how long the message must wait after its last outage failure. */
  public long delayNanos() {
    return last == null ? 0 : last.delayNanos();
  }

  public OutageHistory withLast(@Nullable OutageFailure failure) {
    return new OutageHistory(failure, firstNanos);
  }

  public OutageHistory withDelayOfAtMost(long nanos) {
    return last == null || last.delayNanos() <= nanos
        ? this
        : withLast(new OutageFailure(last.message(), last.nanos(), last.keepsFailing(), nanos));
  }

  /** Begins the {@code maxOutage} of the message, unless it has begun. */
  public OutageHistory begunAt(long nanos) {
    return firstNanos == null ? new OutageHistory(last, nanos) : this;
  }
}
