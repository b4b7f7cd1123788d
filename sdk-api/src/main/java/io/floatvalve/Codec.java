package io.floatvalve;

/**
 * Converts values to messages and back. To publish a {@code Message} as it is, use {@link #bytes}.
 * If {@code encode} throws, {@code publish} and {@code publishAsync} throw a {@link
 * MessagingException} immediately.
 */
public interface Codec<T> {
  Message encode(T value) throws Exception;

  /**
   * Converts a message to a value. If this method throws, the consumer moves the message to the
   * dead letters without a retry. If no dead letters are configured, the consumer retries the
   * message.
   */
  T decode(Message message) throws Exception;

  /**
   * Copies bytes to and from the payload. So a publisher may reuse its array, and a handler may
   * change the one that it receives. {@link Publisher#publish(Message)} makes no copy.
   */
  static Codec<byte[]> bytes() {
    return BasicCodec.BYTES;
  }

  /** Converts between strings and UTF-8 text. */
  static Codec<String> text() {
    return BasicCodec.TEXT;
  }
}
