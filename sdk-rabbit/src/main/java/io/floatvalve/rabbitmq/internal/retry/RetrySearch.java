package io.floatvalve.rabbitmq.internal.retry;

import io.floatvalve.rabbitmq.internal.message.StoredHeaders;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Looks for shorter delays in a retry queue that does not fit into this process. The longest delays
 * move to the end of the queue, until the first of them comes back. Another round needs a reason.
 * The lock of the buffer guards this object; times are those of the connection's timer.
 */
final class RetrySearch {
  private static final long SECOND = 1_000_000_000L;
  private static final int MAX_MOVES = 250;
  private static final long EARLY_NANOS = 5 * SECOND;

  /** The retries of a process that has ended return to the queue unnoticed. */
  private static final long MAX_REST_NANOS = 120 * SECOND;

  private @Nullable RetryMessage first; // of the running round
  private long nextRoundNanos;

  /** Must be called when a new retry is stored. */
  void stored() {
    nextRoundNanos = 0;
  }

  void received(RetryMessage message) {
    RetryMessage moved = first;
    if (moved != null
        && Objects.equals(
            moved.header(StoredHeaders.RETRY_AT), message.header(StoredHeaders.RETRY_AT))
        && Arrays.equals(moved.body(), message.body())) {
      first = null;
    }
  }

  /** Returns the messages to move in this second, of those that are due last. */
  List<RetryMessage> moves(List<RetryMessage> dueLast, long now) {
    if (first == null || first.retryNanos <= now) {
      if (dueLast.isEmpty() || now < nextRoundNanos) {
        return List.of();
      }
      first = dueLast.get(0);
      nextRoundNanos = now + MAX_REST_NANOS;
    }
    dueLast.forEach(m -> nextRoundNanos = Math.min(nextRoundNanos, m.retryNanos - EARLY_NANOS));
    return dueLast;
  }

  /** Returns how many of the held messages move in a second. A round can end after few. */
  static int movesPerSecond(int held) {
    return Math.min(MAX_MOVES, 1 + held / 4);
  }
}
