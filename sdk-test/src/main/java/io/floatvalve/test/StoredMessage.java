package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.RepublishDetails;
import org.jspecify.annotations.Nullable;

/** A message in a queue. The monitor of the {@link MemoryBroker} guards {@code deliveries}. */
final class StoredMessage {
  final long id;

  /** The same for all copies and retries of one published message. */
  final long publishedId;

  final Message message;

  /** How many attempts have failed. Higher than 0 only for a retry. */
  final int attempts;

  /** The message without the headers that were added when it became a dead letter. */
  final Message original;

  /** The outage failure that has caused this retry, or null. */
  final @Nullable String outageFailure;

  /** When the {@code maxOutage} of this retry has begun, or null. */
  final @Nullable String firstOutageFailure;

  /** The subscription in which this dead letter has failed, or null. */
  final @Nullable String failedIn;

  int deliveries;

  /** Creates a new message or a dead letter. */
  StoredMessage(long id, Message message, Message original, @Nullable String failedIn) {
    this(id, id, message, original, failedIn, null);
  }

  private StoredMessage(
      long id,
      long publishedId,
      Message message,
      Message original,
      @Nullable String failedIn,
      @Nullable RepublishDetails retry) {
    this.publishedId = publishedId;
    this.failedIn = failedIn;
    this.outageFailure = retry == null ? null : retry.outageFailure();
    this.firstOutageFailure = retry == null ? null : retry.firstOutageFailure();
    this.id = id;
    this.original = original;
    this.message = message;
    this.attempts = retry == null ? 0 : retry.attempts();
  }

  StoredMessage asRetry(long newId, RepublishDetails retry) {
    return new StoredMessage(newId, publishedId, message, original, failedIn, retry);
  }

  /** Returns a copy for another subscription, which has neither deliveries nor attempts. */
  StoredMessage asPublished() {
    return new StoredMessage(publishedId, message, original, failedIn);
  }

  @Nullable String failedInOr(@Nullable String other) {
    return failedIn == null ? other : failedIn;
  }

  boolean isRetry() {
    return attempts > 0 || outageFailure != null;
  }
}
