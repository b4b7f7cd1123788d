package io.floatvalve.internal.codec;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/**
 * Reads a payload with its compression and charset. The message is not changed. Unreadable payloads
 * cause an {@link IllegalArgumentException} that contains no part of them.
 */
public final class Payloads {
  private Payloads() {}

  /** Returns the text, without a byte order mark. */
  public static String text(Message message) {
    return text(message, Gzip.decompress(message.payload()));
  }

  /**
   * Returns JSON in UTF-8, UTF-16 or UTF-32, which Jackson distinguishes by itself. The result can
   * be the payload's own array.
   */
  public static byte[] json(Message message) {
    byte[] bytes = Gzip.decompress(message.payload());
    return Charsets.declaredBy(message).name().startsWith("UTF-")
        ? bytes
        : text(message, bytes).getBytes(UTF_8);
  }

  private static String text(Message message, byte[] bytes) {
    Charset charset = Charsets.declaredBy(message);
    if (charset.equals(UTF_16) && lacksByteOrderMark(bytes)) {
      throw new IllegalArgumentException(
          "the payload is UTF-16 without a byte order mark: the publisher must write one, or name"
              + " the charset utf-16le or utf-16be");
    }
    String text = decode(bytes, charset);
    if (text == null) {
      throw new IllegalArgumentException(
          ("the payload is not valid %s: its content type or encoding must name a charset that Java"
                  + " knows, and the publisher may compress only with gzip")
              .formatted(charset));
    }
    return text.startsWith("\uFEFF") ? text.substring(1) : text;
  }

  /** Java would assume big-endian, as RFC 2781 does, but .NET writes little-endian. */
  private static boolean lacksByteOrderMark(byte[] bytes) {
    char first = bytes.length < 2 ? '\uFEFF' : ByteBuffer.wrap(bytes).getChar();
    return first != '\uFEFF' && first != '\uFFFE';
  }

  /** Returns null if the bytes are not valid in the charset. */
  private static @Nullable String decode(byte[] bytes, Charset charset) {
    String text = new String(bytes, charset); // takes less memory than a decoder
    try {
      return text.indexOf('\uFFFD') < 0
          ? text
          : charset.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      return null;
    }
  }
}
