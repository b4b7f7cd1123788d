package io.floatvalve.internal.flow;

import java.util.HashMap;
import java.util.Map;
import java.util.function.ToIntFunction;

/**
 * Notices that an outage affects a share of the keys of an ordered consumer. The messages behind a
 * failed one never run, so the {@link RecentResults} would soon hold only successes. Here, they
 * count with the outage failure of their key.
 *
 * <p>For each other failing key, this class divides its waiting messages by the successes since it
 * began to fail. If the sum exceeds a ninth, over a tenth of the other messages are affected. For
 * example, 4 of 20 keys fail. After 160 successes, 10 messages wait behind each of the three other
 * keys, and the sum is nearly 30 / 160.
 *
 * <p>Only keys that began to fail together count for each other: neither has succeeded since the
 * other first failed. Otherwise, a few bad messages would keep each other from ever being
 * dead-lettered. After a restart, no earlier success is known, so all failing keys count. Bad
 * messages then look like an outage that has lasted through the restart. There is no time limit,
 * because retrying a bad message is cheaper than dead-lettering a good one. Not thread-safe.
 */
public final class FailingKeys {
  private static final int SUCCESSES_PER_FAILURE = 9;
  private static final int REMEMBERED_KEYS = 256;

  private record Failing(long succeededNanos, long sinceNanos, long successesBefore) {
    boolean beganWith(Failing other) {
      return succeededNanos - other.sinceNanos <= 0 && other.succeededNanos - sinceNanos <= 0;
    }
  }

  private final ToIntFunction<String> messagesOf;
  private final long createdNanos;
  private final Map<String, Failing> failing = new HashMap<>();
  private long successes;

  // When the last successful call of a key began. Among many keys, most are forgotten.
  private final int[] hashes = new int[REMEMBERED_KEYS];
  private final long[] succeededAfterNanos = new long[REMEMBERED_KEYS]; // since createdNanos

  /** {@code messagesOf} returns how many unsettled messages have a key. */
  public FailingKeys(ToIntFunction<String> messagesOf, long now) {
    this.messagesOf = messagesOf;
    this.createdNanos = now;
  }

  public void succeeded(String key, long startedNanos) {
    successes++;
    hashes[slot(key)] = key.hashCode();
    succeededAfterNanos[slot(key)] = startedNanos - createdNanos;
    failing.remove(key);
  }

  /** Records an outage failure. */
  public void failed(String key, long now) {
    long after = hashes[slot(key)] == key.hashCode() ? succeededAfterNanos[slot(key)] : 0;
    failing.putIfAbsent(key, new Failing(createdNanos + after, now, successes));
  }

  private static int slot(String key) {
    return Math.floorMod(key.hashCode(), REMEMBERED_KEYS);
  }

  /** Returns whether over a tenth of the other messages wait for keys that fail with this one. */
  public boolean areOthersBlocked(String key) {
    Failing own = failing.get(key);
    double blockedPerSuccess = 0;
    for (Map.Entry<String, Failing> each : failing.entrySet()) {
      Failing other = each.getValue();
      if (own != null && !each.getKey().equals(key) && other.beganWith(own)) {
        int waiting = Math.max(0, messagesOf.applyAsInt(each.getKey()) - 1);
        long since = successes - other.successesBefore;
        blockedPerSuccess += waiting / (double) (since + SUCCESSES_PER_FAILURE);
      }
    }
    return blockedPerSuccess * SUCCESSES_PER_FAILURE > 1;
  }

  /** Must be called now and then, because a key can also end without a success. */
  public void forgetKeysWithoutMessages() {
    failing.keySet().removeIf(key -> messagesOf.applyAsInt(key) == 0);
  }
}
