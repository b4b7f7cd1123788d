package io.floatvalve.internal.consume.limits;

import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.consume.failure.FailureDecision;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.InboundDelivery;
import io.floatvalve.internal.flow.BackOffRule.Result;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Applies {@code maxOutage}: for that time after the first outage failure of a message, such
 * failures use no attempts, and after it they all do. If the consumer has no last attempt, they
 * never do.
 *
 * <p>Only a call for the message alone begins its time, or uses an attempt. If a whole batch fails,
 * another message may be the cause. Guarded by the consumer's lock.
 */
public final class MaxOutage {
  private final @Nullable Duration configured;
  private volatile @Nullable Duration limit; // null without a last attempt
  private @Nullable Long latestFirstNanos; // of the message that has failed last
  private @Nullable Long skippedNanos;

  MaxOutage(ConsumerSettings settings) {
    this.configured = settings.exceptions().maxOutage();
    this.limit = settings.hasLastAttempt() ? configured : null;
  }

  void recordResults(List<InboundDelivery> call, long now) {
    for (int i = 0; configured != null && i < call.size(); i++) {
      InboundDelivery d = call.get(i);
      if (d.result() == Result.OUTAGE_FAILURE && d.hasLastAttempt()) {
        limit = configured; // added dead letters show only now that they apply
        d.setOutage(d.outage().begunAt(now));
        long first = Objects.requireNonNull(d.outage().firstNanos());
        latestFirstNanos = first;
        long left = nanosLeft(configured, first, now);
        if (left > 0) {
          d.setOutage(d.outage().withDelayOfAtMost(left)); // or it would block its key for longer
        } else {
          d.setDecision(Objects.requireNonNull(d.decision()).as(FailureDecision.Kind.RETRY));
        }
      }
    }
  }

  private long nanosLeft(Duration time, long firstNanos, long now) {
    boolean skipped = skippedNanos != null && skippedNanos - firstNanos > 0;
    return skipped ? 0 : time.toNanos() - (now - firstNanos);
  }

  /** For tests. Ends the time of all messages that have failed so far. */
  public void skip(long now) {
    skippedNanos = now;
  }

  /** Says when the failures of the message that has failed last count as attempts. */
  String describeLatest(long now) {
    return describe("the message that has failed last", latestFirstNanos, now);
  }

  /** Says when the failures of a message count as attempts, for a finding. */
  public String describe(String message, @Nullable Long firstNanos, long now) {
    if (limit == null) {
      return "without deadLetter, a message is retried until it succeeds";
    }
    if (firstNanos == null) {
      return "maxOutage begins when a call for one message alone fails, and not a whole batch";
    }
    long left = nanosLeft(limit, firstNanos, now);
    return "the maxOutage of %s %s, and its failures %s towards maxAttempts"
        .formatted(
            message,
            left > 0 ? "ends in " + time(Duration.ofNanos(left)) : "has ended",
            left > 0 ? "then count" : "count");
  }

  /** Says which settings limit the time for which one message blocks others. */
  public String advice() {
    return limit != null ? "shorten maxOutage" : "set deadLetter together with maxOutage";
  }

  boolean isSet() {
    return limit != null;
  }
}
