package io.floatvalve.spring;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import java.util.Base64;
import java.util.HexFormat;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Reads a {@code String} or {@code byte[]} that a JSON converter has written as a JSON string. All
 * other payloads stay as they are. It uses no mapper, because such a listener needs none.
 */
final class JsonStrings {
  private static final Pattern JSON =
      Pattern.compile("[^;]*[/+]json\\s*(;.*)?", Pattern.CASE_INSENSITIVE);
  private static final String ESCAPES = "\"\\/bfnrt";
  private static final String ESCAPED = "\"\\/\b\f\n\r\t";

  private final ListenerMethod listener;
  private final boolean jsonConverter;
  private final AtomicBoolean warned = new AtomicBoolean();

  /** With a JSON converter, spring-rabbit needs neither a type ID nor a content type. */
  JsonStrings(ListenerMethod listener, boolean jsonConverter) {
    this.listener = listener;
    this.jsonConverter = jsonConverter;
  }

  String text(Message message) throws Exception {
    String text = Codec.text().decode(message);
    String value = isJson(message) || (jsonConverter && isUntyped(message)) ? unquote(text) : null;
    if (value == null) {
      return text;
    } else if (jsonConverter || Subclasses.typeId(message) != null) {
      return value;
    } else if (!warned.getAndSet(true)) {
      listener.warn(
          "a JSON string without the header __TypeId__ keeps its quotes. To remove them, publish"
              + " with a type ID, or define a Codec<String> bean. This is logged once");
    }
    return text;
  }

  static byte[] bytes(Message message) throws Exception {
    String base64 =
        byte[].class.getName().equals(Subclasses.typeId(message)) && isJson(message)
            ? unquote(Codec.text().decode(message))
            : null;
    return base64 == null ? Codec.bytes().decode(message) : Base64.getDecoder().decode(base64);
  }

  private static boolean isJson(Message message) {
    String type = message.contentType();
    return type != null && JSON.matcher(type).matches();
  }

  private static boolean isUntyped(Message message) {
    String type = message.contentType();
    return type == null || type.equals("application/octet-stream");
  }

  /** Returns null unless the text is exactly one JSON string. */
  private static @Nullable String unquote(String text) {
    String json = text.strip();
    int end = json.length() - 1;
    if (end < 1 || json.charAt(0) != '"' || json.charAt(end) != '"') {
      return null;
    }
    StringBuilder value = new StringBuilder(end);
    int at = 1;
    while (at < end) {
      char next = json.charAt(at);
      int escape = at + 1 < end ? ESCAPES.indexOf(json.charAt(at + 1)) : -1;
      if (next != '\\' && next != '"') {
        value.append(next);
        at++;
      } else if (next == '\\' && escape >= 0) {
        value.append(ESCAPED.charAt(escape));
        at += 2;
      } else if (json.startsWith("\\u", at) && at + 6 <= end && isHex(json, at + 2, at + 6)) {
        value.append((char) HexFormat.fromHexDigits(json, at + 2, at + 6));
        at += 6;
      } else {
        return null;
      }
    }
    return value.toString();
  }

  private static boolean isHex(String text, int from, int to) {
    return text.substring(from, to).chars().allMatch(HexFormat::isHexDigit);
  }
}
