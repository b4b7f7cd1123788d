package io.floatvalve.internal.util;

import io.floatvalve.Message;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds text that cannot be encoded as UTF-8, because it contains half of a surrogate pair.
 * Encoders would silently replace it with a question mark. Then the receiver gets another text, and
 * two different keys can become equal.
 */
public final class Unicode {
  private Unicode() {}

  /**
   * Returns an error text with the name of the property or header that cannot be encoded; null if
   * there is none.
   */
  public static @Nullable String refusal(Message message) {
    String where = null;
    if (isBroken(message.key())) {
      where = "key";
    } else if (isBroken(message.messageId())) {
      where = "message id";
    } else if (isBroken(message.correlationId())) {
      where = "correlation id";
    } else if (isBroken(message.contentType())) {
      where = "content type";
    } else if (isBroken(message.replyTo())) {
      where = "reply-to";
    } else if (isBroken(message.routingKey())) {
      where = "routing key";
    } else if (isBroken(message.contentEncoding())) {
      where = "content encoding";
    } else if (isBroken(message.type())) {
      where = "type";
    } else if (isBroken(message.appId())) {
      where = "app id";
    } else if (!message.headers().isEmpty()) {
      for (Map.Entry<String, Object> header : message.headers().entrySet()) {
        if (isBroken(header.getKey()) || isBroken(header.getValue())) {
          where = "header '" + header.getKey() + "'";
          break;
        }
      }
    }
    return where == null
        ? null
        : where + ": the text contains half of a surrogate pair, which UTF-8 cannot encode";
  }

  private static boolean isBroken(@Nullable Object value) {
    if (value instanceof String text) {
      return isBroken(text);
    }
    if (value instanceof List<?> list) {
      for (Object element : list) {
        if (isBroken(element)) {
          return true;
        }
      }
    } else if (value instanceof Map<?, ?> map) {
      for (Map.Entry<?, ?> entry : map.entrySet()) {
        if (isBroken(entry.getKey()) || isBroken(entry.getValue())) {
          return true;
        }
      }
    }
    return false;
  }

  private static boolean isBroken(@Nullable String text) {
    if (text == null) {
      return false;
    }
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (Character.isSurrogate(c)) {
        boolean pair =
            Character.isHighSurrogate(c)
                && i + 1 < text.length()
                && Character.isLowSurrogate(text.charAt(i + 1));
        if (!pair) {
          return true;
        }
        i++;
      }
    }
    return false;
  }
}
