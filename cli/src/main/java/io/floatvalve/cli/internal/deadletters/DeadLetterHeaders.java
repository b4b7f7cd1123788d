package io.floatvalve.cli.internal.deadletters;

import java.math.BigDecimal;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Converts headers to JSON values and back. Strings, booleans, ints and lists stay as they are. Any
 * other value is an object that names its type, such as <code>{"long": "7"}</code>.
 */
final class DeadLetterHeaders {
  private static final String MAP = "map";

  /** A replay removes these headers, so other tools may write them in any way. */
  private static final Set<String> NOT_REPLAYED =
      Set.of("x-floatvalve-failed-at", "x-floatvalve-attempts");

  private record Type(String name, Class<?> values, Function<String, Object> parser) {}

  private static final List<Type> TYPES =
      List.of(
          new Type("byte", Byte.class, Byte::valueOf),
          new Type("short", Short.class, Short::valueOf),
          new Type("long", Long.class, Long::valueOf),
          new Type("float", Float.class, text -> inRange(Float.valueOf(text), text)),
          new Type("double", Double.class, text -> inRange(Double.valueOf(text), text)),
          new Type("decimal", BigDecimal.class, BigDecimal::new),
          new Type("time", Instant.class, DeadLetterHeaders::parseTime),
          new Type("base64", byte[].class, text -> Base64.getDecoder().decode(text)));

  private DeadLetterHeaders() {}

  static Map<String, Object> toJson(Map<?, ?> headers) {
    return convert(headers, DeadLetterHeaders::valueToJson);
  }

  private static Object valueToJson(Object value) {
    if (value instanceof Map<?, ?> map) {
      return Map.of(MAP, toJson(map));
    }
    if (value instanceof List<?> list) {
      return list.stream().map(DeadLetterHeaders::valueToJson).toList();
    }
    for (Type type : TYPES) {
      if (type.values().isInstance(value)) {
        return Map.of(
            type.name(),
            value instanceof byte[] bytes
                ? Base64.getEncoder().encodeToString(bytes)
                : value.toString());
      }
    }
    return value;
  }

  /** Throws an {@link IllegalArgumentException} that names the header, but not its value. */
  static Map<String, Object> fromJson(Map<?, ?> json) {
    Map<String, Object> headers = new LinkedHashMap<>();
    json.forEach(
        (name, value) -> {
          try {
            headers.put(name.toString(), valueFromJson(value));
          } catch (IllegalArgumentException | DateTimeException e) {
            if (NOT_REPLAYED.contains(name.toString())) {
              return;
            }
            throw new IllegalArgumentException(
                "the header '"
                    + name
                    + "' has no valid value. An object must name a type, as in"
                    + " {\"long\": \"7\"} or {\"map\": {}}");
          }
        });
    return headers;
  }

  private static Object valueFromJson(Object value) {
    if (value instanceof List<?> list) {
      return list.stream().map(DeadLetterHeaders::valueFromJson).toList();
    }
    if (!(value instanceof Map<?, ?> typed)) {
      return inRange(value, "");
    }
    if (typed.size() == 1 && typed.get(MAP) instanceof Map<?, ?> map) {
      return convert(map, DeadLetterHeaders::valueFromJson);
    }
    for (Type type : TYPES) {
      Object text = typed.get(type.name());
      if (typed.size() == 1 && text != null) {
        return type.parser().apply(inRange(text, "").toString());
      }
    }
    throw new IllegalArgumentException("unknown type");
  }

  /** A floating-point number that is too large is parsed as infinity, without an error. */
  private static Object inRange(Object parsed, String text) {
    boolean infinite =
        (parsed instanceof Double wide && wide.isInfinite())
            || (parsed instanceof Float narrow && narrow.isInfinite());
    if (infinite && !text.contains("Infinity")) {
      throw new IllegalArgumentException("out of range");
    }
    return parsed;
  }

  private static Map<String, Object> convert(Map<?, ?> map, UnaryOperator<Object> values) {
    Map<String, Object> converted = new LinkedHashMap<>();
    map.forEach((name, value) -> converted.put(name.toString(), values.apply(value)));
    return converted;
  }

  /** Python, databases and spreadsheets write a space instead of the T. */
  static Instant parseTime(String text) {
    return Instant.parse(text.replace(' ', 'T'));
  }
}
