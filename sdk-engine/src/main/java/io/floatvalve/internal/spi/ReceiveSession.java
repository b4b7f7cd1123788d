package io.floatvalve.internal.spi;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** Opens the channels of one consumer, and owns what outlives a channel. Thread-safe. */
public interface ReceiveSession {
  /**
   * Opens a channel for consuming. The engine calls this again only after the attempt has failed,
   * or the channel was lost. The broker sends no messages before {@link ReceiveLink#setPrefetch} is
   * called.
   *
   * <p>All consuming channels share one connection. Publishers use another connection, because
   * RabbitMQ blocks publishing connections during a memory or disk alarm. The rules for timeouts
   * and threads are the same as for {@link Broker#openPublish}.
   *
   * @throws BrokerException if the channel cannot be opened. The kind is {@code INVALID} if the
   *     settings can never work
   */
  ReceiveLink open(Broker.ReceiveRequest request, ReceiveListener listener) throws BrokerException;

  /**
   * Raises the crash counter of a message in the background. Returns null if it has none.
   *
   * @param ceiling a counter that has reached this value is only read
   */
  default @Nullable CrashCounter raiseCrashCounter(Received message, int ceiling) {
    return null;
  }

  /**
   * Closes what was kept for the next channel. Called when the consumer ends or is suspended, after
   * its last channel was closed or lost. After a suspension, {@link #open} is called again. Blocks
   * for at most {@code timeout}.
   */
  default void close(Duration timeout) {}

  /** Called after the last {@link #close}, unless an equal consumer may follow. Does not wait. */
  default void release() {}
}
