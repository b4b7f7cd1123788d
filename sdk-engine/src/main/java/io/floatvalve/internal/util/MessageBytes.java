package io.floatvalve.internal.util;

import io.floatvalve.Message;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Estimates what a message counts against a limit on memory. Its headers can be much larger than
 * its payload: Spring puts a stack trace of up to 110 KB into those of a dead letter.
 */
public final class MessageBytes {
  private MessageBytes() {}

  public static int of(Message message) {
    long bytes = message.payload().length + ofHeaders(message.headers());
    return (int) Math.min(Integer.MAX_VALUE, bytes);
  }

  /** Names the size of each part that a message has, because any of them can make it too large. */
  public static String describe(Message message) {
    long properties =
        lengthOf(
            message.contentType(),
            message.contentEncoding(),
            message.type(),
            message.appId(),
            message.messageId(),
            message.correlationId(),
            message.replyTo());
    return "the payload has "
        + message.payload().length
        + " bytes"
        + describePart("the headers", ofHeaders(message.headers()))
        + describePart("the key", lengthOf(message.key()))
        + describePart("the other properties", properties);
  }

  private static long lengthOf(@Nullable String... texts) {
    return Arrays.stream(texts).mapToLong(each -> each == null ? 0 : each.length()).sum();
  }

  private static String describePart(String name, long bytes) {
    return bytes == 0 ? "" : ", " + name + " about " + bytes;
  }

  public static long ofHeaders(Map<?, ?> headers) {
    if (headers.isEmpty()) {
      return 0; // without allocating an iterator
    }
    long bytes = 0;
    for (Map.Entry<?, ?> each : headers.entrySet()) {
      bytes += ofValue(each.getKey()) + ofValue(each.getValue());
    }
    return bytes;
  }

  private static long ofValue(@Nullable Object value) {
    if (value instanceof String text) {
      return text.length();
    }
    if (value instanceof byte[] bytes) {
      return bytes.length;
    }
    if (value instanceof Map<?, ?> table) {
      return ofHeaders(table);
    }
    return value instanceof List<?> list
        ? list.stream().mapToLong(MessageBytes::ofValue).sum()
        : Long.BYTES;
  }
}
