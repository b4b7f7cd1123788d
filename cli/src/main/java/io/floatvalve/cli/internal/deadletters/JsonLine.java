package io.floatvalve.cli.internal.deadletters;

import io.floatvalve.cli.internal.common.Terminal;
import java.io.InputStream;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.json.JsonMapper;

/**
 * Converts maps, lists, strings, numbers and booleans to one line of JSON, and JSON back to them.
 */
final class JsonLine {
  private static final JsonMapper JSON =
      new JsonMapper(
          JsonFactory.builder()
              .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
              .streamReadConstraints(
                  StreamReadConstraints.builder()
                      .maxStringLength(Integer.MAX_VALUE)
                      .maxNameLength(Integer.MAX_VALUE)
                      .build())
              .build());
  private static final ObjectReader ONE_OF_MANY =
      JSON.readerFor(Map.class).without(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  private JsonLine() {}

  /** Returns a line that is safe for a terminal. Letters of all languages stay readable. */
  static String write(Map<String, Object> fields) {
    return escape(JSON.writeValueAsString(fields), Terminal::isInvisible);
  }

  /** JSON must be UTF-8. So if the output has another charset, it gets only ASCII. */
  static String forOutput(String line) {
    return Terminal.isUtf8() ? line : escape(line, c -> c > '~');
  }

  private static String escape(String json, IntPredicate needsEscape) {
    if (json.codePoints().noneMatch(needsEscape)) {
      return json;
    }
    StringBuilder line = new StringBuilder(json.length());
    json.codePoints()
        .forEach(
            c -> {
              if (needsEscape.test(c)) {
                for (char half : Character.toChars(c)) {
                  line.append("\\u").append(HexFormat.of().withUpperCase().toHexDigits(half));
                }
              } else {
                line.appendCodePoint(c);
              }
            });
    return line.toString();
  }

  static JsonParser parser(InputStream in) {
    return JSON.createParser(in);
  }

  /** Reads the object at whose start the parser is. A field that is null counts as missing. */
  static Map<String, Object> object(JsonParser json) {
    Map<String, Object> fields = ONE_OF_MANY.readValue(json);
    removeNulls(fields);
    return fields;
  }

  private static void removeNulls(@Nullable Object value) {
    if (value instanceof Map<?, ?> fields) {
      fields.values().removeIf(Objects::isNull);
      fields.values().forEach(JsonLine::removeNulls);
    } else if (value instanceof List<?> elements) {
      elements.forEach(JsonLine::removeNulls);
    } else if (value == null) {
      throw new IllegalArgumentException("a list contains null");
    }
  }
}
