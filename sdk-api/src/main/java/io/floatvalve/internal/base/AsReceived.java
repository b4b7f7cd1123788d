package io.floatvalve.internal.base;

import org.jspecify.annotations.Nullable;

/**
 * The {@code MessageAttachment} of a message from RabbitMQ. It says which properties still describe
 * how the message has arrived, because the application has not set them since. They must not decide
 * how it is forwarded: its routing key could send it back to its own queue, and a transient message
 * would be lost at a restart of the broker although its publisher got a confirm.
 */
public record AsReceived(boolean routingKey, boolean persistence) {
  public static final AsReceived ALL = new AsReceived(true, true);

  /** Returns the attachment of a message whose routing key the application has set. */
  public static @Nullable Object withOwnRoutingKey(@Nullable Object attachment) {
    return attachment instanceof AsReceived it ? new AsReceived(false, it.persistence) : attachment;
  }

  /** Returns the attachment of a message whose persistence the application has set. */
  public static @Nullable Object withOwnPersistence(@Nullable Object attachment) {
    return attachment instanceof AsReceived it ? new AsReceived(it.routingKey, false) : attachment;
  }
}
