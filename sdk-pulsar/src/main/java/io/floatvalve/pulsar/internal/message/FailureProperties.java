package io.floatvalve.pulsar.internal.message;

import io.floatvalve.internal.spi.RepublishDetails;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.pulsar.client.api.Message;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads the message properties that record the failures of a retry or a dead letter: the
 * number of attempts, the delay, the reason, and the original topic and message id. They travel
 * with the message, so any instance can continue where another one has stopped.
 *
 * <p>It also reads the properties that Pulsar's own client writes for the same purposes. The names
 * are a stored format, and must not change.
 */
public final class FailureProperties {
  /** The prefix of the headers that explain why a message became a dead letter. */
  private static final String DEAD_LETTER_PREFIX = "x-floatvalve-";

  /** A header of dead letters: the reason why the last attempt failed. */
  static final String REASON = DEAD_LETTER_PREFIX + "reason";

  /** A header of dead letters: how many times a handler received the message. */
  static final String ATTEMPTS = DEAD_LETTER_PREFIX + "attempts";

  /** A header of dead letters: the time at which the last attempt failed. */
  static final String FAILED_AT = DEAD_LETTER_PREFIX + "failed-at";

  /** A header of dead letters: the topic to which the message was published. */
  static final String ORIGIN_TOPIC = DEAD_LETTER_PREFIX + "origin-topic";

  /** A header of dead letters: the message id in the original topic. */
  static final String ORIGIN_ID = DEAD_LETTER_PREFIX + "origin-id";

  /**
   * A property of messages in the retry topic: the topic to which the message was first published.
   */
  private static final String RETRY_ORIGIN_TOPIC = HeaderProperties.PREFIX + "origin-topic";

  /** A property of messages in the retry topic: the message id in the original topic. */
  private static final String RETRY_ORIGIN_ID = HeaderProperties.PREFIX + "origin-id";

  /** A property of messages in the retry topic: the delay in milliseconds from the publish time. */
  private static final String RETRY_DELAY = HeaderProperties.PREFIX + "retry-delay";

  /** A property of messages in the retry topic: the publish time of the original. */
  private static final String ORIGIN_TIME = HeaderProperties.PREFIX + "origin-time";

  /**
   * A property of messages in the retry topic: when its handler last failed with an exception that
   * matches {@code backOffOn}.
   */
  private static final String REFUSAL = HeaderProperties.PREFIX + "refusal";

  /** A property of messages in the retry topic: when its {@code maxOutage} has begun. */
  private static final String FIRST_OUTAGE_FAILURE =
      HeaderProperties.PREFIX + "first-outage-failure";

  /**
   * A property of dead letters: the subscription that failed. Several can share a dead-letter
   * topic.
   */
  public static final String SUBSCRIPTION = HeaderProperties.PREFIX + "origin-subscription";

  /** A property of dead letters: the topic on which that subscription existed to keep them. */
  public static final String KEPT_IN = HeaderProperties.PREFIX + "kept-in";

  /**
   * A property of a message that is republished without its schema: the version in the original
   * topic, in hexadecimal.
   */
  private static final String ORIGIN_SCHEMA = HeaderProperties.PREFIX + "origin-schema-version";

  // The properties that Pulsar's client writes for the same purposes.
  private static final String PLAIN_ATTEMPTS = "RECONSUMETIMES";
  private static final String PLAIN_DELAY = "DELAY_TIME";
  private static final String PLAIN_ORIGIN_TOPIC = "REAL_TOPIC";
  private static final String PLAIN_ORIGIN_ID = "ORIGIN_MESSAGE_ID";
  private static final String PLAIN_SUBSCRIPTION = "REAL_SUBSCRIPTION";

  private static final Set<String> HISTORY =
      Set.of(
          MessageMapper.ATTEMPTS,
          RETRY_ORIGIN_TOPIC,
          RETRY_ORIGIN_ID,
          RETRY_DELAY,
          ORIGIN_TIME,
          REFUSAL,
          FIRST_OUTAGE_FAILURE,
          SUBSCRIPTION,
          KEPT_IN);
  private static final Set<String> PLAIN_HISTORY =
      Set.of(PLAIN_ATTEMPTS, PLAIN_DELAY, PLAIN_ORIGIN_TOPIC, PLAIN_ORIGIN_ID, PLAIN_SUBSCRIPTION);

  private static final int MAX_REASON_LENGTH = 1_000;

  private FailureProperties() {}

  /** Returns the properties of the original, with those that describe the retry or dead letter. */
  public static Map<String, String> of(
      Message<byte[]> original,
      boolean fromRetryTopic,
      RepublishDetails copy,
      String subscription) {
    Map<String, String> properties = new HashMap<>(original.getProperties());
    String originTopic = original.getTopicName();
    String originId = original.getMessageId().toString();
    // A message from the retry topic was republished before, so its properties contain the original
    // topic
    // and id.
    if (fromRetryTopic) {
      originTopic =
          properties.getOrDefault(
              RETRY_ORIGIN_TOPIC, properties.getOrDefault(PLAIN_ORIGIN_TOPIC, originTopic));
      originId =
          properties.getOrDefault(
              RETRY_ORIGIN_ID, properties.getOrDefault(PLAIN_ORIGIN_ID, originId));
    }
    removeHistory(properties);
    if (!copy.deadLetter()) {
      properties.put(MessageMapper.ATTEMPTS, Integer.toString(copy.attempts()));
      properties.put(RETRY_DELAY, Long.toString(copy.delay().toMillis()));
      properties.put(RETRY_ORIGIN_TOPIC, originTopic);
      properties.put(RETRY_ORIGIN_ID, originId);
      long published = fromRetryTopic ? publishedMillis(original) : original.getPublishTime();
      properties.put(ORIGIN_TIME, Long.toString(published));
      if (copy.outageFailure() != null) {
        properties.put(REFUSAL, copy.outageFailure());
      }
      if (copy.firstOutageFailure() != null) {
        properties.put(FIRST_OUTAGE_FAILURE, copy.firstOutageFailure());
      }
    } else if (copy.headers()) {
      HeaderProperties.put(properties, REASON, shorten(copy.reason()));
      HeaderProperties.put(properties, ATTEMPTS, copy.attempts());
      HeaderProperties.put(properties, FAILED_AT, copy.at());
      HeaderProperties.put(properties, ORIGIN_TOPIC, originTopic);
      HeaderProperties.put(properties, ORIGIN_ID, originId);
      properties.put(SUBSCRIPTION, subscription);
    }
    return properties;
  }

  /**
   * Returns the properties by which a reader finds the schema of a message that is republished
   * without it.
   */
  public static Map<String, String> ofOmittedSchema(Message<byte[]> original) {
    byte[] version = original.getSchemaVersion();
    return version == null || version.length == 0
        ? Map.of()
        : Map.of(ORIGIN_SCHEMA, HexFormat.of().formatHex(version));
  }

  /** Returns the properties with which a dead letter starts again in the retry topic. */
  public static Map<String, String> forReplay(Map<String, String> letter, String origin) {
    Map<String, String> properties = new HashMap<>(letter);
    String originId = properties.get(ORIGIN_ID);
    removeHistory(properties);
    properties.keySet().removeAll(Set.of(PLAIN_ATTEMPTS, PLAIN_DELAY));
    properties.put(MessageMapper.ATTEMPTS, "0");
    properties.put(RETRY_ORIGIN_TOPIC, origin);
    if (originId != null) {
      properties.put(RETRY_ORIGIN_ID, originId);
    }
    return properties;
  }

  /** Returns the properties with which a dead letter becomes a new message of any topic. */
  public static Map<String, String> withoutHistory(Map<String, String> letter) {
    Map<String, String> properties = new HashMap<>(letter);
    removeHistory(properties);
    properties.keySet().removeAll(PLAIN_HISTORY);
    return properties;
  }

  private static void removeHistory(Map<String, String> properties) {
    properties.keySet().removeAll(HISTORY);
    // A dead letter that was moved back to its topic still has these headers.
    for (String name : List.of(REASON, ATTEMPTS, FAILED_AT, ORIGIN_TOPIC, ORIGIN_ID)) {
      HeaderProperties.remove(properties, name);
    }
  }

  /** Returns the topic in which a dead letter failed, or null. */
  public static @Nullable String origin(Message<byte[]> letter) {
    return letter.getProperty(letter.hasProperty(ORIGIN_TOPIC) ? ORIGIN_TOPIC : PLAIN_ORIGIN_TOPIC);
  }

  /** Returns the subscription in which a dead letter failed, or null. */
  public static @Nullable String subscription(Map<String, String> letter) {
    return letter.get(letter.containsKey(ORIGIN_TOPIC) ? SUBSCRIPTION : PLAIN_SUBSCRIPTION);
  }

  /** Returns whether Pulsar's own client has stored a dead letter. */
  public static boolean isOfPlainClient(Map<String, String> letter) {
    return !letter.containsKey(ORIGIN_TOPIC) && letter.containsKey(PLAIN_ORIGIN_TOPIC);
  }

  private static String shorten(String reason) {
    return reason.length() <= MAX_REASON_LENGTH
        ? reason
        : reason.substring(0, MAX_REASON_LENGTH) + "…";
  }

  /**
   * Returns whether a message is a dead letter of Floatvalve, or a retry or dead letter of Pulsar's
   * client.
   */
  static boolean isDeadLetter(Message<byte[]> message) {
    return message.hasProperty(ORIGIN_TOPIC) || message.hasProperty(PLAIN_ORIGIN_TOPIC);
  }

  /** Returns how often a message from the retry topic was handled before. */
  public static int attempts(Message<byte[]> retry) {
    return MessageMapper.number(
        retry.getProperty(isOurs(retry) ? MessageMapper.ATTEMPTS : PLAIN_ATTEMPTS));
  }

  public static @Nullable String outageFailure(Message<byte[]> retry) {
    return retry.getProperty(REFUSAL);
  }

  public static @Nullable String firstOutageFailure(Message<byte[]> retry) {
    return retry.getProperty(FIRST_OUTAGE_FAILURE);
  }

  /**
   * Returns the publish time of a retry's original. A replayed dead letter, and a retry of an
   * earlier release or of Pulsar's client, have only their own.
   */
  public static long publishedMillis(Message<byte[]> retry) {
    String text = retry.getProperty(ORIGIN_TIME);
    long own = retry.getPublishTime();
    try {
      return text == null ? own : Math.max(0, Math.min(Long.parseLong(text), own));
    } catch (NumberFormatException e) {
      return own; // any publisher can set the property to any text
    }
  }

  /** Returns the rest of a retry's delay. It is at most the delay, because clocks can differ. */
  public static long millisUntilDue(Message<byte[]> retry, long nowMillis) {
    String delay = retry.getProperty(isOurs(retry) ? RETRY_DELAY : PLAIN_DELAY);
    long waited = Math.max(0, nowMillis - retry.getPublishTime());
    try {
      return delay == null ? 0 : Math.max(0, Integer.parseInt(delay) - waited);
    } catch (NumberFormatException e) {
      return 0; // any publisher can set the property to any text
    }
  }

  private static boolean isOurs(Message<byte[]> retry) {
    return retry.hasProperty(MessageMapper.ATTEMPTS);
  }
}
