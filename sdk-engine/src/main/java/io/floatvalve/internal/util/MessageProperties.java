package io.floatvalve.internal.util;

import io.floatvalve.Message;

/**
 * Finds the messages for which a RabbitMQ publisher can reuse the AMQP properties object of an
 * earlier message. That saves time.
 */
public final class MessageProperties {
  private MessageProperties() {}

  /**
   * Returns whether a message has no properties, except those that are usually the same for all
   * messages of a publisher: content type, priority, persistence and the mandatory flag. The
   * routing key is ignored, because it is not an AMQP property.
   */
  public static boolean isPlain(Message message) {
    return message.headers().isEmpty()
        && message.key() == null
        && message.messageId() == null
        && message.correlationId() == null
        && message.replyTo() == null
        && message.timestamp() == null
        && message.expiration() == null
        && message.deliverAfter() == null
        && message.contentEncoding() == null
        && message.type() == null
        && message.appId() == null;
  }
}
