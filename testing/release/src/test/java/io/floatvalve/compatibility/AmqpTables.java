package io.floatvalve.compatibility;

import com.rabbitmq.client.LongString;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Converts AMQP tables to JSON and back without losing a type. Strings, booleans, ints and lists
 * stay as they are. Any other value names its type, as in {@code {"long":"7"}}.
 */
@SuppressWarnings("JavaUtilDate") // the type that RabbitMQ's client uses for timestamps
final class AmqpTables {
  private AmqpTables() {}

  static Map<String, Object> toJson(Map<?, ?> table) {
    Map<String, Object> json = new TreeMap<>();
    table.forEach((name, value) -> json.put(name.toString(), encode(value)));
    return json;
  }

  static Map<String, Object> fromJson(Map<?, ?> json) {
    Map<String, Object> table = new TreeMap<>();
    json.forEach((name, value) -> table.put(name.toString(), decode(value)));
    return table;
  }

  private static Object encode(Object value) {
    if (value instanceof String || value instanceof LongString) {
      return value.toString();
    } else if (value instanceof Boolean || value instanceof Integer) {
      return value;
    } else if (value instanceof List<?> list) {
      return list.stream().map(AmqpTables::encode).toList();
    } else if (value instanceof Long) {
      return Map.of("long", value.toString());
    } else if (value instanceof Double) {
      return Map.of("double", value.toString());
    } else if (value instanceof Date date) {
      return Map.of("time", date.toInstant().toString());
    } else if (value instanceof byte[] bytes) {
      return Map.of("hex", HexFormat.of().formatHex(bytes));
    } else if (value instanceof Map<?, ?> table) {
      return Map.of("table", toJson(table));
    }
    throw new IllegalArgumentException("no recording has had a " + value.getClass() + " yet");
  }

  private static Object decode(Object json) {
    if (json instanceof List<?> list) {
      return list.stream().map(AmqpTables::decode).toList();
    }
    if (!(json instanceof Map<?, ?> typed)) {
      return json;
    }
    Map.Entry<?, ?> only = typed.entrySet().iterator().next();
    String text = only.getValue().toString();
    return switch (only.getKey().toString()) {
      case "long" -> Long.valueOf(text);
      case "double" -> Double.valueOf(text);
      case "time" -> Date.from(Instant.parse(text));
      case "hex" -> HexFormat.of().parseHex(text);
      case "table" -> fromJson((Map<?, ?>) only.getValue());
      default -> throw new IllegalArgumentException("unknown type in " + json);
    };
  }
}
