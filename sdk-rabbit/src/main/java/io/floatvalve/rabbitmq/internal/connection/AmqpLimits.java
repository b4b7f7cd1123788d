package io.floatvalve.rabbitmq.internal.connection;

import com.rabbitmq.client.LongString;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Checks names, values and sizes against the limits of AMQP 0-9-1. Before 5.38, the client throws
 * for them only after it has used a sequence number, so later confirms would be off by one.
 *
 * <p>It also rejects what the broker would answer by closing the connection ({@code NaN} in a
 * header, 541) or the channel (406): a header {@code CC} that is not a list, and {@code
 * amq.rabbitmq.reply-to} as the reply address without a consumer.
 */
public final class AmqpLimits {
  /**
   * The maximum size of an AMQP short string. Names, routing keys and most properties have this
   * type.
   */
  static final int MAX_SHORT_STRING_BYTES = 255;

  /** How deep tables and lists can be nested. */
  public static final int MAX_DEPTH = 32;

  private static final long MAX_SECONDS = Long.MAX_VALUE / 1_000;

  private AmqpLimits() {}

  /**
   * Returns an error message if a text is too long for a short string of AMQP, otherwise null.
   *
   * @param what a name for the text in the error message, such as {@code routing key}
   */
  public static @Nullable String shortStringError(String what, @Nullable String text) {
    // A char takes at most three bytes in UTF-8, so a short text always fits.
    if (text == null || text.length() <= MAX_SHORT_STRING_BYTES / 3) {
      return null;
    }
    long bytes = utf8Bytes(text);
    return bytes <= MAX_SHORT_STRING_BYTES
        ? null
        : what + " must be at most 255 bytes in UTF-8, has " + bytes;
  }

  /**
   * Returns the text unchanged if it fits into a short string of AMQP.
   *
   * @throws IllegalArgumentException if it is longer
   */
  public static String requireShortString(String what, String text) {
    String error = shortStringError(what, Objects.requireNonNull(text, what));
    if (error != null) {
      throw new IllegalArgumentException(error);
    }
    return text;
  }

  /** Like {@link #requireShortString}, but also throws for an empty text. */
  public static String requireName(String what, String name) {
    if (requireShortString(what, name).isEmpty()) {
      throw new IllegalArgumentException(what + " must not be empty");
    }
    return name;
  }

  /** Returns how many bytes a text takes in UTF-8. Allocates nothing. */
  public static long utf8Bytes(String text) {
    long bytes = 0;
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c < 0x80) {
        bytes++;
      } else if (c < 0x800) {
        bytes += 2;
      } else if (!Character.isSurrogate(c)) {
        bytes += 3;
      } else if (Character.isHighSurrogate(c)
          && i + 1 < text.length()
          && Character.isLowSurrogate(text.charAt(i + 1))) {
        bytes += 4;
        i++;
      } else {
        bytes++; // an unpaired surrogate is sent as a question mark
      }
    }
    return bytes;
  }

  /**
   * Returns an error message if a table of headers or arguments cannot be sent, otherwise null. The
   * values must have the types that {@code Message} allows.
   *
   * @param where {@code header} or {@code argument}, for the error message
   */
  public static @Nullable String tableError(String where, Map<?, ?> table) {
    return tableError(where, table, 0);
  }

  private static @Nullable String tableError(String where, Map<?, ?> table, int depth) {
    for (Map.Entry<?, ?> entry : table.entrySet()) {
      String name = (String) entry.getKey();
      String error = shortStringError("the name of a " + where, name);
      if (error == null) {
        error = valueError(where, name, entry.getValue(), depth);
      }
      if (error != null) {
        return error;
      }
    }
    return null;
  }

  private static @Nullable String valueError(String where, String name, Object value, int depth) {
    if (value instanceof BigDecimal number) {
      if (number.scale() < 0 || number.scale() > 255 || number.unscaledValue().bitLength() > 31) {
        return where
            + " '"
            + name
            + "': a decimal must have a scale from 0 to 255 and an unscaled value of 32 bits, has "
            + number.scale()
            + " and "
            + (number.unscaledValue().bitLength() + 1);
      }
    } else if (value instanceof Instant time) {
      return instantError(where + " '" + name + "'", time);
    } else if ((value instanceof Double || value instanceof Float)
        && !Double.isFinite(((Number) value).doubleValue())) {
      // The broker closes the connection if a header contains NaN or an infinite number.
      return where + " '" + name + "': a number must be finite, was " + value;
    } else if (depth == MAX_DEPTH && (value instanceof Map<?, ?> || value instanceof List<?>)) {
      return locationOf(where, name) + ": tables and lists must be nested at most 32 deep";
    } else if (value instanceof Map<?, ?> table) {
      return tableError(locationOf(where, name), table, depth + 1);
    } else if (value instanceof List<?> list) {
      for (Object element : list) {
        String error = valueError(where, name, element, depth + 1);
        if (error != null) {
          return error;
        }
      }
    }
    return null;
  }

  /** Describes where a nested value is, such as {@code key in header 'a'}. */
  private static String locationOf(String where, String name) {
    return where.startsWith("key in ") ? where : "key in " + where + " '" + name + "'";
  }

  /**
   * Returns an error message if a date is outside the range of AMQP, otherwise null.
   *
   * @param what the name of the property, for the error message
   */
  public static @Nullable String instantError(String what, @Nullable Instant time) {
    if (time == null || Math.abs(time.getEpochSecond()) < MAX_SECONDS) {
      return null;
    }
    return what + " must be within 292 million years of 1970";
  }

  /** Returns the encoded size of a table in bytes, without its length field of four bytes. */
  public static long tableBytes(Map<?, ?> table) {
    long bytes = 0;
    for (Map.Entry<?, ?> entry : table.entrySet()) {
      bytes += 1 + utf8Bytes((String) entry.getKey()) + valueBytes(entry.getValue());
    }
    return bytes;
  }

  /** Returns the encoded size of a value in bytes, including one byte for its type. */
  static long valueBytes(@Nullable Object value) {
    if (value instanceof LongString text) {
      return 5 + text.length();
    }
    if (value instanceof String text) {
      return 5 + utf8Bytes(text);
    }
    if (value instanceof byte[] bytes) {
      return 5L + bytes.length;
    }
    if (value instanceof Map<?, ?> table) {
      return 5 + tableBytes(table);
    }
    if (value instanceof List<?> list) {
      long bytes = 5;
      for (Object element : list) {
        bytes += valueBytes(element);
      }
      return bytes;
    }
    if (value instanceof Boolean || value instanceof Byte) {
      return 2;
    }
    if (value instanceof Short) {
      return 3;
    }
    if (value instanceof Integer || value instanceof Float) {
      return 5;
    }
    if (value instanceof BigDecimal) {
      return 6;
    }
    return 9; // Long, Double, Instant
  }
}
