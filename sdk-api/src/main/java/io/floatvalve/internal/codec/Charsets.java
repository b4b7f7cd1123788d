package io.floatvalve.internal.codec;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Message;
import java.nio.charset.Charset;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the charset of a payload. */
final class Charsets {
  private static final Pattern PARAMETER =
      Pattern.compile(";\\s*charset\\s*=\\s*[\"']?([^\"';\\s]+)", Pattern.CASE_INSENSITIVE);

  private Charsets() {}

  /** Returns the charset that the message names, UTF-8 without a name, or null if it is unknown. */
  static @Nullable Charset declaredBy(Message message) {
    String type = message.contentType();
    if (type != null && type.indexOf(';') >= 0) {
      Matcher parameter = PARAMETER.matcher(type);
      if (parameter.find()) {
        return named(parameter.group(1));
      }
    }
    // Spring AMQP writes the charset as the content encoding: "UTF-8", "gzip:UTF-8", "gzip, UTF-8".
    String encoding = message.contentEncoding();
    if (encoding == null) {
      return UTF_8;
    }
    int separator = Math.max(encoding.indexOf(':'), encoding.indexOf(','));
    if (separator >= 0 && !encoding.regionMatches(true, 0, "gzip", 0, 4)) {
      return null;
    }
    String name = encoding.substring(separator + 1).strip();
    return name.isEmpty() || name.equalsIgnoreCase("gzip") ? UTF_8 : named(name);
  }

  private static @Nullable Charset named(String name) {
    return name.equalsIgnoreCase("UTF-8") ? UTF_8 : Installed.BY_NAME.get(name);
  }

  /** Returns the charset of the byte order mark, or null if there is none. */
  static @Nullable Charset ofByteOrderMark(byte[] bytes) {
    int first = 0;
    for (int i = 0; i < 4; i++) {
      first = (first << 8) | (i < bytes.length ? bytes[i] & 0xff : 1);
    }
    if (first == 0xfffe0000 || first == 0x0000feff) {
      return Charset.forName("UTF-32");
    }
    if (first >>> 8 == 0xefbbbf) {
      return UTF_8;
    }
    return switch (first >>> 16) {
      case 0xfeff -> UTF_16BE;
      case 0xfffe -> UTF_16LE;
      default -> null;
    };
  }

  /**
   * Returns the byte order of UTF-16 without a mark. RFC 2781 says big-endian, but .NET writes
   * little-endian. The high byte of each ASCII character is zero.
   */
  static Charset utf16Of(byte[] bytes) {
    int littleEndian = 0;
    for (int i = 0; i < bytes.length; i++) {
      if (bytes[i] == 0) {
        littleEndian += i % 2 == 1 ? 1 : -1;
      }
    }
    // Some other characters, such as U+4E00, have a zero low byte. So a majority is needed.
    return littleEndian > bytes.length / 4 ? UTF_16LE : UTF_16BE;
  }

  /** {@link Charset#forName} would search the class path for each message with an unknown name. */
  private static final class Installed {
    static final Map<String, Charset> BY_NAME = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);

    static {
      for (Charset each : Charset.availableCharsets().values()) {
        BY_NAME.put(each.name(), each);
        each.aliases().forEach(alias -> BY_NAME.put(alias, each));
      }
    }
  }
}
