package io.floatvalve.internal.spi;

import io.floatvalve.DeadLetter;
import io.floatvalve.Message;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads the dead letters that existed when it was opened, each once. Used by one thread. All
 * methods wait for the broker, and throw a {@link BrokerException} if that fails.
 */
public interface DeadLetterReader extends AutoCloseable {
  /** The longest wait for one answer of the broker. */
  Duration TIMEOUT = Duration.ofSeconds(30);

  /** Returns the next dead letter, or null at the end. It stays unless {@link #replay} follows. */
  @Nullable DeadLetter next();

  /**
   * Replays the last result of {@link #next}. The listener learns the outcome during this or a
   * later call.
   */
  void replay(String origin);

  /** Completes the replays, and releases the other dead letters. */
  @Override
  void close();

  /** Opens readers. */
  interface Source {
    DeadLetterReader open(String name, @Nullable String subscription, Listener listener);
  }

  /** Receives the outcome of each replay, on the thread that uses the reader. */
  interface Listener {
    void replayed();

    void refused(String reason);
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
}
