package io.floatvalve.internal.codec;

import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Reads a payload with its compression and charset. The message is not changed. Unreadable payloads
 * cause an {@link IllegalArgumentException} that contains no part of them.
 */
public final class Payloads {
  /**
   * Frameworks declare these by default, also for UTF-8. Real text in them is hardly ever valid
   * UTF-8, unless it is ASCII.
   */
  private static final Set<String> OFTEN_UTF_8 = Set.of("US-ASCII", "ISO-8859-1", "windows-1252");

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
    Charset declared = Charsets.declaredBy(message);
    boolean wide = bytes.length > 1 && (bytes[0] == 0 || bytes[1] == 0);
    return wide || (declared != null && declared.name().startsWith("UTF-"))
        ? bytes
        : text(message, bytes).getBytes(UTF_8);
  }

  private static String text(Message message, byte[] bytes) {
    Charset charset = charsetOf(message, bytes);
    String text = OFTEN_UTF_8.contains(charset.name()) ? decode(bytes, UTF_8) : null;
    if (text == null) {
      text = decode(bytes, charset);
    }
    if (text == null) {
      throw new IllegalArgumentException(
          ("the payload is not valid %s (content type: %s, content encoding: %s): the publisher"
                  + " must name a charset that Java knows, and may compress only with gzip")
              .formatted(charset, message.contentType(), message.contentEncoding()));
    }
    return text.startsWith("\uFEFF") ? text.substring(1) : text;
  }

  private static Charset charsetOf(Message message, byte[] bytes) {
    Charset marked = Charsets.ofByteOrderMark(bytes);
    Charset charset = marked != null ? marked : Charsets.declaredBy(message);
    if (charset == null) {
      return UTF_8;
    }
    return charset.equals(UTF_16) ? Charsets.utf16Of(bytes) : charset;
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
