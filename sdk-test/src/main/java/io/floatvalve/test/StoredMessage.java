package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.RepublishDetails;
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

  /** When the {@code maxOutage} of this retry has begun, or null. */
  final @Nullable String firstOutageFailure;

  int deliveries;

  /** {@code retry} is null for a new message or a dead letter. */
  StoredMessage(long id, Message message, Message original, @Nullable RepublishDetails retry) {
    this.outageFailure = retry == null ? null : retry.outageFailure();
    this.firstOutageFailure = retry == null ? null : retry.firstOutageFailure();
    this.id = id;
    this.original = original;
    this.message = message;
    this.attempts = retry == null ? 0 : retry.attempts();
  }

  boolean isRetry() {
    return attempts > 0 || outageFailure != null;
  }
}
