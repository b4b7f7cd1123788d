package io.floatvalve.internal.spi;

import io.floatvalve.DeadLetter;
import io.floatvalve.DeadLetters;
import io.floatvalve.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * An adapter's access to one dead-letter queue or topic, for listing, replaying and deleting. It
 * reads each dead letter that existed when it was opened, once. Used by one thread. All methods
 * wait for the broker, and throw a {@link BrokerException} if that fails.
 */
public interface DeadLetterReader extends AutoCloseable {
  /** The longest wait for one response of the broker. */
  Duration TIMEOUT = Duration.ofSeconds(30);

  /**
   * Returns the next dead letter, or null at the end. It stays unless {@link #replay} or {@link
   * #delete} follows.
   *
   * @param wanted how many more the caller selects at most, including this one
   */
  @Nullable DeadLetter next(long wanted);

  /**
   * Replays the last result of {@link #next}. The listener learns the outcome during this or a
   * later call.
   */
  void replay(Route route);

  /** Like {@link #replay}, for a message that is not stored. */
  void send(Message letter, Route route);

  /** Like {@link #replay}, but removes the dead letter without republishing it. */
  void delete();

  /** Waits for all outcomes. */
  void flush();

  /** Waits for all outcomes, and releases the other dead letters. */
  @Override
  void close();

  /**
   * Where a dead letter is replayed.
   *
   * @param origin the queue or topic in which the message failed
   * @param chosen the destination that the application has chosen instead, or null
   */
  record Route(String origin, @Nullable String chosen) {
    public String name() {
      return chosen == null ? origin : chosen;
    }
  }

  /**
   * What to read.
   *
   * @param anyQueue whether the application allows a queue that is in use
   * @param unmarked whether the application expects messages that name no origin
   * @param removes whether the call removes dead letters
   */
  record Request(
      String name,
      @Nullable String subscription,
      boolean anyQueue,
      boolean unmarked,
      boolean removes) {}

  /** Opens readers. */
  interface Source {
    DeadLetterReader open(Request request, Listener listener);
  }

  /** Receives the outcomes, on the thread that uses the reader. Never throws. */
  interface Listener extends DeadLetters.Listener {
    /** A dead letter could not be replayed or deleted, and stays where it is. */
    void refused(String reason);

    /** Must be called before dead letters are deleted. If it returns false, they stay. */
    boolean commit();
  }

  /**
   * Reads the headers of Floatvalve. Ignores values of a wrong type, which any publisher can set.
   */
  static DeadLetter describe(Message message, @Nullable String origin) {
    Map<String, Object> headers = message.headers();
    return new DeadLetter(
        message,
        origin,
        headers.get("x-floatvalve-reason") instanceof String reason ? reason : "",
        headers.get("x-floatvalve-attempts") instanceof Number count ? count.intValue() : 0,
        headers.get("x-floatvalve-failed-at") instanceof Instant time ? time : null);
  }

  /** Returns a message to replay, without the headers that describe its failure. */
  static Message withoutHeaders(Message letter, Predicate<String> removed) {
    Message.Builder copy =
        letter.isTombstone()
            ? Message.tombstone(null).toBuilder()
            : Message.builder(letter.payload());
    letter.headers().keySet().stream()
        .filter(removed.negate())
        .forEach(name -> copy.header(name, Objects.requireNonNull(letter.headers().get(name))));
    if (letter.hasPriority()) {
      copy.priority(letter.priority());
    }
    return copy.key(letter.key())
        .routingKey(letter.routingKey())
        .contentType(letter.contentType())
        .contentEncoding(letter.contentEncoding())
        .type(letter.type())
        .appId(letter.appId())
        .messageId(letter.messageId())
        .correlationId(letter.correlationId())
        .replyTo(letter.replyTo())
        .timestamp(letter.timestamp())
        .expiration(letter.expiration())
        .persistent(letter.persistent())
        .build();
  }
}
