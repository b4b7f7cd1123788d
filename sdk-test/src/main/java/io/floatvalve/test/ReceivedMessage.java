package io.floatvalve.test;

import io.floatvalve.Message;
import io.floatvalve.internal.spi.ReceiveLink;
import org.jspecify.annotations.Nullable;

/** A message that was delivered to a consumer. */
final class ReceivedMessage implements ReceiveLink.Received {
  private final String queue;
  private final StoredMessage stored;
  private final int deliveries;
  private final long arrivedNanos = System.nanoTime();

  ReceivedMessage(String queue, StoredMessage stored) {
    this.queue = queue;
    this.stored = stored;
    this.deliveries = stored.deliveries;
  }

  long id() {
    return stored.id;
  }

  @Override
  public Message message() {
    return stored.message;
  }

  /** Returns Floatvalve's {@link Message}. There is no message object of a client library. */
  @Override
  public Object nativeMessage() {
    return stored.message;
  }

  @Override
  public int size() {
    return stored.message.payload().length;
  }

  @Override
  public long arrivedNanos() {
    return arrivedNanos;
  }

  @Override
  public int attempts() {
    return stored.attempts;
  }

  @Override
  public @Nullable String refusal() {
    return stored.refusal;
  }

  @Override
  public int deliveryCount() {
    return deliveries;
  }

  @Override
  public boolean redelivered() {
    return deliveries > 1;
  }

  @Override
  public Object identity() {
    return stored.id;
  }

  @Override
  public String describe() {
    return "message " + stored.id + " of queue '" + queue + "'";
  }
}
