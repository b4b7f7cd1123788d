package io.floatvalve;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.internal.codec.Payloads;

/** Implements {@link Codec#bytes} and {@link Codec#text}. */
final class BasicCodec<T> implements Codec<T> {
  static final Codec<byte[]> BYTES =
      new BasicCodec<>(bytes -> Message.of(bytes.clone()), message -> message.payload().clone());
  static final Codec<String> TEXT =
      new BasicCodec<>(
          text -> Message.builder(text.getBytes(UTF_8)).contentType("text/plain").build(),
          Payloads::text);

  private interface Conversion<A, B> {
    B convert(A from) throws Exception;
  }

  private final Conversion<T, Message> encoder;
  private final Conversion<Message, T> decoder;

  private BasicCodec(Conversion<T, Message> encoder, Conversion<Message, T> decoder) {
    this.encoder = encoder;
    this.decoder = decoder;
  }

  @Override
  public Message encode(T value) throws Exception {
    return encoder.convert(value);
  }

  @Override
  public T decode(Message message) throws Exception {
    return decoder.convert(message);
  }
}
