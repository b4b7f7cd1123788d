package io.floatvalve.rabbitmq.internal.subscription;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * What a consumer carries over from a lost channel to the next one, so that it continues a stream
 * at the right offset, and chooses its first prefetch for the real size of the messages.
 *
 * @param firstOpened when the first channel was opened
 * @param nextOffset where a stream continues; null if no message has shown an offset
 * @param peakBytes the estimated size of the largest messages; null before the first message
 * @param unacknowledged how many messages the broker has requeued with the lost channel
 */
public record SubscriptionHistory(
    Instant firstOpened,
    @Nullable Long nextOffset,
    @Nullable Double peakBytes,
    int unacknowledged) {

  public static SubscriptionHistory beginningNow() {
    return new SubscriptionHistory(Instant.now(), null, null, 0);
  }

  /** Returns where the next channel begins in a stream. */
  public StreamOffset streamOffset(@Nullable StreamOffset configured) {
    if (nextOffset != null) {
      return new StreamOffset(nextOffset);
    }
    // No message has shown an offset, and the end of the stream may have moved.
    return configured == null || configured.followsTheEnd()
        ? StreamOffset.since(firstOpened)
        : configured;
  }
}
