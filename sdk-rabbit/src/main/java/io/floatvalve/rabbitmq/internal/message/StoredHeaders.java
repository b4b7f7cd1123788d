package io.floatvalve.rabbitmq.internal.message;

import java.util.Set;

/**
 * The headers that Floatvalve stores on the broker. Every later version must be able to read them,
 * so a name and its meaning never change.
 */
public final class StoredHeaders {
  /** The names of Floatvalve's own headers begin with this prefix. */
  static final String PREFIX = "x-floatvalve-";

  /**
   * The header that identifies a message if the broker returns it. Publishers add it to mandatory
   * messages. Its first eight bytes are a number that the channel chooses. The next eight bytes are
   * the time at which the message was sent, in milliseconds since 1970. A retry has the time of its
   * original, if that is known. A dead letter has no time.
   */
  public static final String SEND_ID = PREFIX + "send";

  /** The key of the message. */
  public static final String KEY = PREFIX + "key";

  /** A header of dead letters: how many times a handler received the message. */
  public static final String ATTEMPTS = PREFIX + "attempts";

  /** A header of dead letters: the reason why the last attempt failed. */
  public static final String REASON = PREFIX + "reason";

  /** A header of dead letters: the time at which the last attempt failed. */
  public static final String FAILED_AT = PREFIX + "failed-at";

  /** A header of dead letters: the queue from which the message was consumed. */
  public static final String ORIGIN_QUEUE = PREFIX + "origin-queue";

  /** A header of retries and dead letters: the routing key of the original message. */
  public static final String ORIGIN_KEY = PREFIX + "origin-routing-key";

  /** A header of messages in the retry queue: how many times a handler received the message. */
  static final String RETRY_ATTEMPTS = PREFIX + "retry-attempts";

  /**
   * A header of messages in the retry queue: the time of the next attempt, in milliseconds since
   * 1970.
   */
  public static final String RETRY_AT = PREFIX + "due";

  /**
   * A header of messages in the retry queue: the retry delay in milliseconds. A consumer never
   * waits longer than this before the next attempt, even if its clock is wrong.
   */
  static final String DELAY = PREFIX + "delay";

  /** A header of messages in the retry queue: when it last failed during an outage. */
  static final String REFUSAL = PREFIX + "refusal";

  /** A header of messages in the retry queue: when its {@code maxOutage} has begun. */
  static final String FIRST_OUTAGE_FAILURE = PREFIX + "first-outage-failure";

  /** A header of a retry that an earlier release has stored in the consumed queue: its name. */
  static final String RETURNED_TO = PREFIX + "returned-to";

  /** A header of a replayed dead letter: the name of the queue to which it was sent. */
  public static final String REPLAYED_TO = PREFIX + "replayed-to";

  /**
   * The header by which a reader of dead letters recognizes a message that it has already moved.
   */
  public static final String MOVED_BY = PREFIX + "moved-by";

  /**
   * The headers that explain why a message is a dead letter. Applications can read only these
   * headers of Floatvalve.
   */
  public static final Set<String> EXPLANATIONS = Set.of(ATTEMPTS, REASON, FAILED_AT, ORIGIN_QUEUE);

  /** The headers that a retry keeps when it is moved to the end of its queue. */
  static final Set<String> OF_RETRIES =
      Set.of(RETRY_ATTEMPTS, RETRY_AT, DELAY, REFUSAL, FIRST_OUTAGE_FAILURE, ORIGIN_KEY);

  private StoredHeaders() {}
}
