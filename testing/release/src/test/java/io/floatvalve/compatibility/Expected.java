package io.floatvalve.compatibility;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The right values of one recorded message. {@link StoryWriter} notes them from what it asks of the
 * release, so no reader has a part in them.
 *
 * @param attempt the next attempt of a waiting message, or the last one of a dead letter; null if
 *     it depends on the timing
 * @param routingKey null on Pulsar
 * @param published a time just after the broker had confirmed the original
 * @param due the time before which a retry must not run; null if it may run at once
 * @param failure null unless the message is a dead letter
 * @param content the result of {@link #contentOf} for the original, or its decoded {@link
 *     OrderEvent} as text
 */
record Expected(
    String id,
    @Nullable Integer attempt,
    @Nullable String routingKey,
    Instant published,
    @Nullable Instant due,
    @Nullable Failure failure,
    String content) {

  /**
   * Why and when a message became a dead letter.
   *
   * @param reason a regular expression, because a release words the reason of an exception itself
   */
  record Failure(String reason, Instant notBefore, Instant notAfter) {}

  Expected withAttempt(@Nullable Integer number) {
    return new Expected(id, number, routingKey, published, due, failure, content);
  }

  Expected withContent(String text) {
    return new Expected(id, attempt, routingKey, published, due, failure, text);
  }

  Expected dueAt(@Nullable Instant time) {
    return new Expected(id, attempt, routingKey, published, time, failure, content);
  }

  Expected failed(String reason, Instant notBefore) {
    Failure now = new Failure(reason, notBefore, Instant.now());
    return new Expected(id, attempt, routingKey, published, due, now, content);
  }

  /** Describes the payload, the properties, and the headers with their types. */
  static String contentOf(Message message, Map<String, Object> headers) {
    Map<String, @Nullable Object> fields = new TreeMap<>();
    fields.put("payload", new String(message.payload(), UTF_8));
    fields.put("key", message.key());
    fields.put("appId", message.appId());
    fields.put("type", message.type());
    fields.put("contentType", message.contentType());
    fields.put("contentEncoding", message.contentEncoding());
    fields.put("correlationId", message.correlationId());
    fields.put("replyTo", message.replyTo());
    fields.put("priority", message.priority());
    fields.put("timestamp", message.timestamp());
    fields.put("headers", withType(headers));
    return fields.toString();
  }

  private static String withType(Object value) {
    if (value instanceof Map<?, ?> map) {
      Map<String, String> sorted = new TreeMap<>();
      map.forEach((name, each) -> sorted.put(name.toString(), withType(each)));
      return sorted.toString();
    }
    if (value instanceof List<?> list) {
      return list.stream().map(Expected::withType).toList().toString();
    }
    Object text = value instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : value;
    return value.getClass().getSimpleName() + " " + text;
  }
}
