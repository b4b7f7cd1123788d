package io.floatvalve.internal.spi;

/**
 * Receives the events of a channel, on threads of the client library. The methods never block and
 * never throw. They do not take the lock that the engine holds while it calls methods of the
 * channel.
 */
public interface ReceiveListener {
  /** Returns whether the application still waits in {@code start}, which can throw a rejection. */
  default boolean isStartWaiting() {
    return false;
  }

  /**
   * A message can be polled. After {@link ReceiveLink#poll} has returned null, the channel must
   * call this as soon as there is a message.
   */
  void messageAvailable();

  /**
   * The connection was lost, and the client library reconnects. The broker redelivers the buffered
   * messages. Polled messages can still be acknowledged.
   */
  void disconnected(String detail);

  /**
   * Some partitions have lost their connection, but others work. No {@link #reconnected} follows.
   */
  default void partlyDisconnected(String detail) {}

  /** The client library has reconnected. */
  void reconnected();

  /**
   * The channel was lost and cannot be used any more. From now on, {@link ReceiveLink#poll} returns
   * null, and nothing can be acknowledged. This is called at most once, and no other method is
   * called afterwards.
   *
   * @param connection whether the connection was lost, and not only this channel
   * @param retryable whether another attempt to open the channel may succeed
   * @param detail the error text of the broker or the client library, without secrets
   */
  void lost(boolean connection, boolean retryable, String detail);
}
