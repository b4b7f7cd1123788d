package io.floatvalve.test;

import io.floatvalve.Message;

/** A message in a queue. The monitor of the {@link MemoryBroker} guards {@code deliveries}. */
final class StoredMessage {
  final long id;
  final Message message;

  /** How often a handler has already received the message. Higher than 0 only for a retry. */
  final int attempts;

  /** The message without the headers that were added when it became a dead letter. */
  final Message original;

  int deliveries;

  StoredMessage(long id, Message message, Message original, int attempts) {
    this.id = id;
    this.original = original;
    this.message = message;
    this.attempts = attempts;
  }
}
