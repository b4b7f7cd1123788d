package io.floatvalve.internal.consume.statistics;

import static io.floatvalve.internal.health.TextFormat.count;
import static io.floatvalve.internal.health.TextFormat.time;

import io.floatvalve.internal.consume.limits.MaxOutage;
import io.floatvalve.internal.consume.state.ConsumerSettings;
import io.floatvalve.internal.consume.state.KeyOrder;
import io.floatvalve.internal.health.Finding;
import io.floatvalve.internal.spi.Ordering;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Creates the finding {@code waiting-for-retry} for an ordered consumer in which a key has kept
 * failing for 30 seconds, while another message waits behind the failed one.
 *
 * <p>A key counts as blocked from its first failure until one of its messages succeeds. So the
 * finding stays during each retry, after a consumer timeout, and while one message after the other
 * is dead-lettered.
 *
 * <p>Guarded by the consumer's lock.
 */
public final class BlockedKeys {
  private static final long LASTING_NANOS = Duration.ofSeconds(30).toNanos();

  /** After a lost channel, the broker may give the key to another instance. */
  private static final long ABSENT_NANOS = Duration.ofMinutes(1).toNanos();

  /**
   * A failed call.
   *
   * @param error the class of the exception, or null if the application has asked for the retry
   * @param retryNanos the time at which the next call is due
   * @param usedNoAttempt whether it was an outage failure that did not count
   * @param firstOutageNanos when the message's {@code maxOutage} has begun, or null
   */
  record Failure(
      String message,
      int attempt,
      @Nullable String error,
      long retryNanos,
      boolean usedNoAttempt,
      @Nullable Long firstOutageNanos) {}

  private static final class Blocked {
    final String key;
    final long sinceNanos;
    Failure last;
    boolean wasAbsent;

    Blocked(String key, long sinceNanos, Failure last) {
      this.key = key;
      this.sinceNanos = sinceNanos;
      this.last = last;
    }

    /** A retry that is still running does not add to the time, because it may be a long job. */
    boolean hasLasted(long now) {
      return Math.min(now - sinceNanos, last.retryNanos - sinceNanos) >= LASTING_NANOS;
    }
  }

  private final ConsumerSettings settings;
  private final KeyOrder keys;
  private final MaxOutage maxOutage;
  private final Map<String, Blocked> byKey = new HashMap<>();
  private long checkedNanos = System.nanoTime();

  public BlockedKeys(ConsumerSettings settings, KeyOrder keys, MaxOutage maxOutage) {
    this.maxOutage = maxOutage;
    this.settings = settings;
    this.keys = keys;
  }

  void failed(KeyOrder.Key key, Failure failure, long now) {
    byKey.computeIfAbsent(key.name(), name -> new Blocked(name, now, failure)).last = failure;
  }

  void succeeded(KeyOrder.@Nullable Key key) {
    if (key != null && !byKey.isEmpty()) {
      byKey.remove(key.name());
    }
  }

  /** Must be called when a message that was dead-lettered or discarded has released its key. */
  void gaveUp(KeyOrder.@Nullable Key key) {
    if (key != null && keys.messagesOf(key.name()) == 0) {
      byKey.remove(key.name());
    }
  }

  /** Forgets the keys that had no message at two checks in a row. Called by the timer. */
  public void forgetAbsentKeys(long now) {
    if (now - checkedNanos >= ABSENT_NANOS) {
      checkedNanos = now;
      byKey.values().removeIf(each -> each.wasAbsent && keys.messagesOf(each.key) == 0);
      byKey.values().forEach(each -> each.wasAbsent = keys.messagesOf(each.key) == 0);
    }
  }

  /**
   * Describes the key that has been blocked longest.
   *
   * @param buffered how many messages wait in the channel
   * @param prefetchRemedy null unless a higher prefetch would let other keys pass
   */
  public Optional<Finding> finding(long now, int buffered, @Nullable String prefetchRemedy) {
    List<Blocked> all =
        byKey.values().stream()
            .filter(each -> each.hasLasted(now) && waitingBehind(each, buffered) > 0)
            .toList();
    return all.stream()
        .max(Comparator.comparingLong(each -> now - each.sinceNanos))
        .map(
            longest ->
                new Finding(
                    "waiting-for-retry",
                    problem(longest, buffered, now),
                    evidence(longest.last, all.size(), now),
                    remedy(longest.last, prefetchRemedy),
                    longest.key));
  }

  /** With {@code ordered()}, the later messages stay in the channel. */
  private int waitingBehind(Blocked blocked, int buffered) {
    int messages = keys.messagesOf(blocked.key);
    return messages == 0 ? 0 : messages - 1 + (hasKeys() ? 0 : buffered);
  }

  private boolean hasKeys() {
    return settings.ordering() == Ordering.BY_KEY;
  }

  private String problem(Blocked blocked, int buffered, long now) {
    return "%s has been blocked for %s, with %s waiting behind a failed one"
        .formatted(
            hasKeys() ? "a key" : "the consumer",
            time(Duration.ofNanos(now - blocked.sinceNanos)),
            count(waitingBehind(blocked, buffered), "message"));
  }

  private List<String> evidence(Failure last, int blockedKeys, long now) {
    List<String> lines = new ArrayList<>();
    lines.add("attempt " + last.attempt + " failed for " + last.message);
    lines.add(
        last.error == null ? "the handler requests a retry" : "the last error: " + last.error);
    if (last.usedNoAttempt) {
      lines.add(maxOutage.describe("this message", last.firstOutageNanos, now));
    }
    if (blockedKeys > 1) {
      lines.add(blockedKeys + " keys are blocked, and this one for the longest time");
    }
    return lines;
  }

  private String remedy(Failure last, @Nullable String prefetchRemedy) {
    String ordinary = settings.hasLastAttempt() ? "shorten retryDelays" : "set deadLetter";
    return "look in the log for the exception of the handler or the codec, and remove its cause."
        + " If the later messages must not wait, "
        + (last.usedNoAttempt ? maxOutage.advice() : ordinary)
        + (prefetchRemedy != null && hasKeys()
            ? ". To let other keys pass, " + prefetchRemedy
            : "");
  }
}
