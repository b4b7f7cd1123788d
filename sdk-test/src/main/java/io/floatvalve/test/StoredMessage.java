package io.floatvalve.test;

import io.floatvalve.Message;
import org.jspecify.annotations.Nullable;

/** A message in a queue. The monitor of the {@link MemoryBroker} guards {@code deliveries}. */
final class StoredMessage {
  final long id;
  final Message message;

  /** How many attempts have failed. Higher than 0 only for a retry. */
  final int attempts;

  /** The message without the headers that were added when it became a dead letter. */
  final Message original;

  /** The outage failure that has caused this retry, or null. */
  final @Nullable String outageFailure;

  int deliveries;

  StoredMessage(
      long id, Message message, Message original, int attempts, @Nullable String outageFailure) {
    this.outageFailure = outageFailure;
    this.id = id;
    this.original = original;
    this.message = message;
    this.attempts = attempts;
  }

  boolean isRetry() {
    return attempts > 0 || outageFailure != null;
  }
}
