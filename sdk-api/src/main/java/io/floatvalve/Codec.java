package io.floatvalve;

/**
 * Converts values to messages and back. To publish a {@code Message} as it is, use {@link #bytes}.
 * If {@code encode} throws, {@code publish} and {@code publishAsync} throw a {@link
 * MessagingException} immediately.
 */
public interface Codec<T> {
  /** Converts a value to a message. Called on the thread that publishes the value. */
  Message encode(T value) throws Exception;

  /**
   * Converts a message to a value. If this method throws, the consumer moves the message to the
   * dead letters without a retry. If no dead letters are configured, the consumer retries the
   * message.
   */
  T decode(Message message) throws Exception;

  /**
   * Returns a codec that also writes the class name of each value to the header {@code __TypeId__}.
   * Spring AMQP needs it for a {@code @RabbitListener} on a class. Decoding ignores the header.
   */
  default Codec<T> withTypeId() {
    return new TypeIdCodec<>(this, null);
  }

  /**
   * Like {@link #withTypeId()}, but writes this id: the name of the receiver's class, or a key of
   * its type mapping.
   */
  default Codec<T> withTypeId(String id) {
    if (id.isBlank()) {
      throw new IllegalArgumentException("the type id must not be blank");
    }
    return new TypeIdCodec<>(this, id);
  }

  /**
   * Copies bytes to and from the payload. So a publisher may reuse its array, and a handler may
   * change the one that it receives. {@link Publisher#publish(Message)} makes no copy.
   */
  static Codec<byte[]> bytes() {
    return BasicCodec.BYTES;
  }

  /**
   * Writes strings as UTF-8. Reads text in the charset of its content type or content encoding, and
   * otherwise as UTF-8. Removes a byte order mark, which the charset {@code utf-16} requires.
   * Decompresses gzip up to 16 MiB.
   */
  static Codec<String> text() {
    return BasicCodec.TEXT;
  }
}
