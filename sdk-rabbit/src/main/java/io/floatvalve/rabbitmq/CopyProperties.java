package io.floatvalve.rabbitmq;

import com.rabbitmq.client.AMQP.BasicProperties;
import com.rabbitmq.client.GetResponse;
import io.floatvalve.internal.spi.ReceiveLink.CopyDetails;
import java.util.Date;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Creates the AMQP properties for copies of failed messages. A copy is published to the retry queue
 * or as a dead letter.
 */
@SuppressWarnings("JavaUtilDate") // the type that RabbitMQ's client uses for timestamps
final class CopyProperties {
  /** A header of dead letters: how many times a handler received the message. */
  static final String ATTEMPTS = MessageMapper.PREFIX + "attempts";

  /** A header of dead letters: the reason why the last attempt failed. */
  static final String REASON = MessageMapper.PREFIX + "reason";

  /** A header of dead letters: the time at which the last attempt failed. */
  static final String FAILED_AT = MessageMapper.PREFIX + "failed-at";

  /** A header of dead letters: the queue from which the message was consumed. */
  static final String ORIGIN_QUEUE = MessageMapper.PREFIX + "origin-queue";

  /** A header of copies: the routing key of the original message. */
  static final String ORIGIN_KEY = MessageMapper.PREFIX + "origin-routing-key";

  /** A header of messages in the retry queue: how many times a handler received the message. */
  static final String RETRY_ATTEMPTS = MessageMapper.PREFIX + "retry-attempts";

  /**
   * A header of messages in the retry queue: the time of the next attempt, in milliseconds since
   * 1970.
   */
  static final String RETRY_AT = MessageMapper.PREFIX + "due";

  /**
   * A header of messages in the retry queue: the retry delay in milliseconds. A consumer never
   * waits longer than this before the next attempt, even if its clock is wrong.
   */
  static final String DELAY = MessageMapper.PREFIX + "delay";

  /** A header of a retry that an earlier release has stored in the consumed queue: its name. */
  static final String RETURNED_TO = MessageMapper.PREFIX + "returned-to";

  /** A header of a replayed dead letter: the name of the queue to which it was sent. */
  static final String REPLAYED_TO = MessageMapper.PREFIX + "replayed-to";

  /**
   * The header by which a reader of dead letters recognizes a message that it has already moved.
   */
  static final String MOVED_BY = MessageMapper.PREFIX + "moved-by";

  /**
   * The headers that explain why a message is a dead letter. Applications can read only these
   * headers of Floatvalve.
   */
  static final Set<String> EXPLANATIONS = Set.of(ATTEMPTS, REASON, FAILED_AT, ORIGIN_QUEUE);

  private static final int MAX_REASON_LENGTH = 1_000;

  private CopyProperties() {}

  static BasicProperties forRetryQueue(ReceivedMessage original, CopyDetails copy) {
    long delay = copy.delay().plusNanos(999_999).toMillis();
    Map<String, Object> headers = headersOf(original.properties());
    headers.put(RETRY_ATTEMPTS, copy.attempts());
    headers.put(RETRY_AT, copy.at().plusNanos(999_999).toEpochMilli() + delay);
    headers.put(DELAY, delay);
    headers.put(ORIGIN_KEY, original.routingKey());
    return withHeaders(original, headers);
  }

  /**
   * Returns the properties of a message that is moved to the end of the retry queue. The time of
   * its next attempt stays the same.
   */
  static BasicProperties forMoveToEnd(ReceivedMessage original) {
    Map<String, Object> headers = headersOf(original.properties());
    for (String name : new String[] {RETRY_ATTEMPTS, RETRY_AT, DELAY, ORIGIN_KEY}) {
      Object value = original.header(name);
      if (value != null) {
        headers.put(name, value);
      }
    }
    return withHeaders(original, headers);
  }

  /** Keeps the history of a dead letter, also if the broker or another client has stored it. */
  static BasicProperties forRenewal(GetResponse deadLetter) {
    BasicProperties original = deadLetter.getProps();
    Map<String, Object> headers =
        new HashMap<>(Objects.requireNonNullElse(original.getHeaders(), Map.of()));
    headers
        .keySet()
        .removeIf(
            name -> name.equals("CC") || name.equals("BCC") || MessageMapper.isDeliveryCount(name));
    headers.putIfAbsent(ORIGIN_KEY, deadLetter.getEnvelope().getRoutingKey());
    headers.put(MessageMapper.SEND_ID, new byte[Long.BYTES]);
    return original.builder().headers(headers).userId(null).build();
  }

  static BasicProperties forDeadLetter(ReceivedMessage original, String queue, CopyDetails copy) {
    Map<String, Object> headers = headersOf(original.properties());
    if (copy.headers()) {
      headers.put(ATTEMPTS, copy.attempts());
      headers.put(REASON, shorten(copy.reason()));
      headers.put(FAILED_AT, Date.from(copy.at()));
      headers.put(ORIGIN_QUEUE, queue);
      headers.put(ORIGIN_KEY, original.routingKey());
    }
    return withHeaders(original, headers);
  }

  /**
   * Returns the application's headers for a copy, and the header that identifies a returned copy.
   * Leaves out headers to which the broker reacts, such as {@code CC} and {@code x-death}.
   */
  static Map<String, Object> headersOf(BasicProperties original) {
    Map<String, Object> headers = new HashMap<>();
    if (original.getHeaders() != null) {
      original
          .getHeaders()
          .forEach(
              (name, value) -> {
                if (!isRemoved(name)) {
                  headers.put(name, value);
                }
              });
    }
    headers.put(MessageMapper.SEND_ID, new byte[Long.BYTES]);
    return headers;
  }

  private static boolean isRemoved(String name) {
    return switch (name) {
      case "CC", "BCC", "x-stream-offset", "x-delay" -> true;
      case MessageMapper.KEY, MOVED_BY -> false;
      default ->
          (name.startsWith(MessageMapper.PREFIX) && !EXPLANATIONS.contains(name))
              || MessageMapper.isDeathHeader(name)
              || MessageMapper.isDeliveryCount(name);
    };
  }

  private static BasicProperties withHeaders(
      ReceivedMessage original, Map<String, Object> headers) {
    return original.properties().builder().headers(headers).userId(null).expiration(null).build();
  }

  private static String shorten(@Nullable String reason) {
    String text = String.valueOf(reason);
    return text.length() <= MAX_REASON_LENGTH ? text : text.substring(0, MAX_REASON_LENGTH) + "…";
  }
}
