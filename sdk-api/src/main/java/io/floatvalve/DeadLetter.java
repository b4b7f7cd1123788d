package io.floatvalve;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * A message in a dead-letter queue or topic, and what its headers say about its failure.
 *
 * @param message the message, with the headers that explain its failure
 * @param origin the queue or topic in which it failed; null if unknown
 * @param reason why it failed; empty if unknown
 * @param attempts how often a handler received it; 0 if unknown
 * @param failedAt when it failed; null if unknown, as for the dead letters of Spring
 */
public record DeadLetter(
    Message message,
    @Nullable String origin,
    String reason,
    int attempts,
    @Nullable Instant failedAt) {
  /** Omits the reason, because the text of an exception can contain secrets. */
  @Override
  public String toString() {
    return "DeadLetter[" + message + " from " + origin + "]";
  }
}
