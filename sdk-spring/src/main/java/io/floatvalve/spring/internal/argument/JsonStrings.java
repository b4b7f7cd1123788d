package io.floatvalve.spring.internal.argument;

import io.floatvalve.Codec;
import io.floatvalve.Message;
import io.floatvalve.internal.admin.Json;
import io.floatvalve.jackson.internal.rules.Subclasses;
import java.util.Base64;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the payload for a listener whose parameter is a {@code String} or {@code byte[]}. A JSON
 * converter of Spring publishes a string with quotes and escapes, and bytes as a string in Base64,
 * and this class undoes that. All other payloads stay as they are. It uses no mapper, so such a
 * listener works without Jackson.
 */
final class JsonStrings {
  private static final Pattern JSON =
      Pattern.compile("[^;]*[/+]json\\s*(;.*)?", Pattern.CASE_INSENSITIVE);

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
    try {
      return base64 == null ? Codec.bytes().decode(message) : Base64.getDecoder().decode(base64);
    } catch (IllegalArgumentException e) { // its text has a character of the payload
      throw new IllegalArgumentException(
          "the header __TypeId__ names byte[], but the JSON string is not Base64");
    }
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
    try {
      return json.startsWith("\"") ? Json.parse(json).text() : null;
    } catch (IllegalArgumentException e) {
      return null;
    }
  }
}
