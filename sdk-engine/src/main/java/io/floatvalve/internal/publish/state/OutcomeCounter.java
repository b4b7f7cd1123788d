package io.floatvalve.internal.publish.state;

import io.floatvalve.PublishOutcome;
import io.floatvalve.PublishOutcome.Kind;
import io.floatvalve.PublishOutcome.Reason;
import io.floatvalve.PublishOutcome.Unconfirmed;
import io.floatvalve.internal.base.OutcomeText;
import io.floatvalve.internal.health.TextFormat;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Counts the outcomes of a publisher by kind and by reason, for metrics and health checks. It also
 * summarises the messages that were not confirmed in at most one log line every 10 seconds, so that
 * failures are noticed even if the application ignores the futures, without flooding the log. Not
 * thread-safe.
 */
public final class OutcomeCounter {
  private static final long REPORT_EVERY_NANOS = TimeUnit.SECONDS.toNanos(10);

  private long confirmed;
  private final Map<Kind, Long> others = new EnumMap<>(Kind.class);
  private final Map<Reason, Long> reasons = new EnumMap<>(Reason.class);
  private final Map<Reason, Long> unreported = new EnumMap<>(Reason.class);
  private @Nullable Unconfirmed last;
  private long failedFast; // of the unreported ones
  private long reportedNanos;

  public OutcomeCounter(long now) {
    reportedNanos = now - REPORT_EVERY_NANOS;
  }

  public void count(PublishOutcome outcome) {
    if (outcome instanceof Unconfirmed unconfirmed) {
      others.merge(outcome.kind(), 1L, Long::sum);
      reasons.merge(unconfirmed.reason(), 1L, Long::sum);
      unreported.merge(unconfirmed.reason(), 1L, Long::sum);
      last = unconfirmed;
    } else {
      confirmed++;
    }
  }

  /** Must be called in addition to {@link #count(PublishOutcome)}. */
  public void countFailedFast() {
    failedFast++;
  }

  public long count(Kind kind) {
    return kind == Kind.CONFIRMED ? confirmed : others.getOrDefault(kind, 0L);
  }

  public Map<Kind, Long> byKind() {
    Map<Kind, Long> map = new EnumMap<>(Kind.class);
    for (Kind kind : Kind.values()) {
      map.put(kind, count(kind));
    }
    return map;
  }

  /** Returns how many messages were not confirmed, by reason. The map is not a copy. */
  public Map<Reason, Long> byReason() {
    return reasons;
  }

  /**
   * Returns a text for the log about the messages that were not confirmed since the last report.
   * Returns null if there are none, or if the last report was less than 10 seconds ago.
   */
  public @Nullable String report(long now) {
    return now - reportedNanos < REPORT_EVERY_NANOS ? null : reportNow(now);
  }

  public boolean hasUnreported() {
    return last != null;
  }

  /** Like {@link #report}, but without the minimum of 10 seconds between two reports. */
  public @Nullable String reportNow(long now) {
    Unconfirmed latest = last;
    if (latest == null) {
      return null;
    }
    long total = unreported.values().stream().mapToLong(Long::longValue).sum();
    String text =
        TextFormat.count(total, "message")
            + " not confirmed "
            + unreported.entrySet().stream()
                .map(
                    each ->
                        OutcomeText.of(each.getKey())
                            + (unreported.size() == 1 ? "" : ": " + each.getValue()))
                .collect(Collectors.joining(", ", "(", ")"))
            + (failedFast == 0 ? "" : ", of which failFast rejected " + failedFast)
            + ". The last reason: "
            + latest.detail();
    unreported.clear();
    failedFast = 0;
    last = null;
    reportedNanos = now;
    return text;
  }
}
