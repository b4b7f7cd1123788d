package io.floatvalve.pulsar.internal.message;

import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Converts headers to Pulsar properties and back. The values of Pulsar properties are strings.
 *
 * <p>A header with a string becomes one property. Any other header becomes two properties. The
 * first contains the value as text ({@code 42}, {@code 2026-01-01T00:00:00Z}, base64 for bytes).
 * The second contains the type, and its name is {@code floatvalve-type-} followed by the name of
 * the header. A list or map becomes a sequence of elements, each with its type, length and text:
 * {@code int 2:42}.
 */
final class HeaderProperties {
  /** The names of all properties that Floatvalve adds begin with this prefix. */
  static final String PREFIX = "floatvalve-";

  private static final String TYPE = PREFIX + "type-";
  private static final String STRING = "string";

  /** The nesting limit of lists and maps, as in a {@code Message}. */
  private static final int MAX_DEPTH = 32;

  private static final int MAX_DIGITS = 1_000;

  private HeaderProperties() {}

  static void put(Map<String, String> properties, String name, Object value) {
    put(properties::put, name, value);
  }

  static void put(BiConsumer<String, String> properties, String name, Object value) {
    String type = type(value);
    properties.accept(name, text(value));
    if (!type.equals(STRING)) {
      properties.accept(TYPE + name, type);
    }
  }

  static void remove(Map<String, String> properties, String name) {
    properties.remove(name);
    properties.remove(TYPE + name);
  }

  /** Returns the headers, without properties that Floatvalve added. */
  static Map<String, Object> headers(Map<String, String> properties) {
    if (properties.isEmpty()) {
      return Map.of();
    }
    Map<String, Object> headers = new LinkedHashMap<>();
    properties.forEach(
        (name, text) -> {
          if (!name.startsWith(PREFIX) && !name.isEmpty() && text != null) {
            headers.put(name, value(properties.get(TYPE + name), text));
          }
        });
    return headers;
  }

  private static Object value(@Nullable String type, String text) {
    if (type == null) {
      return text;
    }
    try {
      return parse(type, text, 1);
    } catch (RuntimeException e) {
      return text; // another program has written a value that does not match the type
    }
  }

  private static String type(Object value) {
    if (value instanceof String) {
      return STRING;
    } else if (value instanceof Boolean) {
      return "boolean";
    } else if (value instanceof Byte) {
      return "byte";
    } else if (value instanceof Short) {
      return "short";
    } else if (value instanceof Integer) {
      return "int";
    } else if (value instanceof Long) {
      return "long";
    } else if (value instanceof Float) {
      return "float";
    } else if (value instanceof Double) {
      return "double";
    } else if (value instanceof BigDecimal) {
      return "decimal";
    } else if (value instanceof Instant) {
      return "instant";
    } else if (value instanceof byte[]) {
      return "bytes";
    } else if (value instanceof List<?>) {
      return "list";
    } else if (value instanceof Map<?, ?>) {
      return "map";
    }
    throw new IllegalArgumentException("a header cannot be a " + value.getClass().getName());
  }

  private static String text(Object value) {
    if (value instanceof byte[] bytes) {
      return Base64.getEncoder().encodeToString(bytes);
    } else if (value instanceof List<?> list) {
      StringBuilder elements = new StringBuilder();
      list.forEach(element -> appendElement(elements, element));
      return elements.toString();
    } else if (value instanceof Map<?, ?> map) {
      StringBuilder elements = new StringBuilder();
      map.forEach(
          (key, element) -> {
            appendElement(elements, key);
            appendElement(elements, element);
          });
      return elements.toString();
    }
    return value.toString();
  }

  private static void appendElement(StringBuilder elements, Object element) {
    String text = text(element);
    elements.append(type(element)).append(' ').append(text.length()).append(':').append(text);
  }

  private static Object parse(String type, String text, int depth) {
    if (depth > MAX_DEPTH) {
      throw new IllegalArgumentException("lists or maps are nested too deeply");
    }
    return switch (type) {
      case STRING -> text;
      case "boolean" -> parseBoolean(text);
      case "byte" -> Byte.valueOf(text);
      case "short" -> Short.valueOf(text);
      case "int" -> Integer.valueOf(text);
      case "long" -> Long.valueOf(text);
      case "float" -> Float.valueOf(text);
      case "double" -> Double.valueOf(text);
      case "decimal" -> parseDecimal(text);
      case "instant" -> Instant.parse(text);
      case "bytes" -> Base64.getDecoder().decode(text);
      case "list" -> elements(text, depth);
      case "map" -> map(elements(text, depth));
      default -> throw new IllegalArgumentException("unknown header type " + type);
    };
  }

  /** Parses a decimal number. Its length is limited, because parsing takes quadratic time. */
  private static BigDecimal parseDecimal(String text) {
    if (text.length() > MAX_DIGITS) {
      throw new IllegalArgumentException("a decimal header has too many digits");
    }
    return new BigDecimal(text);
  }

  private static Boolean parseBoolean(String text) {
    return switch (text) {
      case "true" -> true;
      case "false" -> false;
      default -> throw new IllegalArgumentException("a boolean header must be true or false");
    };
  }

  private static List<Object> elements(String text, int depth) {
    List<Object> elements = new ArrayList<>();
    int at = 0;
    while (at < text.length()) {
      int space = text.indexOf(' ', at);
      int colon = text.indexOf(':', space);
      int end = colon + 1 + Integer.parseInt(text.substring(space + 1, colon));
      elements.add(parse(text.substring(at, space), text.substring(colon + 1, end), depth + 1));
      at = end;
    }
    return elements;
  }

  private static Map<String, Object> map(List<Object> pairs) {
    Map<String, Object> map = new LinkedHashMap<>();
    for (int i = 0; i < pairs.size(); i += 2) {
      map.put((String) pairs.get(i), pairs.get(i + 1));
    }
    return map;
  }
}
