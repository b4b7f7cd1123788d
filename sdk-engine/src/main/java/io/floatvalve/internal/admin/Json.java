package io.floatvalve.internal.admin;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A JSON value (RFC 8259). Reading a field that does not exist or has another type never throws,
 * but returns an empty value. Immutable.
 */
public final class Json {
  /** The maximum depth of nested values. */
  public static final int MAX_DEPTH = 64;

  private static final Json NONE = new Json(null);
  private static final int MAX_DIGITS = 100;

  /** Limits the memory for a parsed text: each value needs more than 60 bytes. */
  private static final int MAX_VALUES = 250_000;

  /**
   * A {@code Map<String, Json>}, {@code List<Json>}, String, Number or Boolean; null for JSON null.
   */
  private final @Nullable Object value;

  private Json(@Nullable Object value) {
    this.value = value;
  }

  /**
   * Parses a text.
   *
   * @throws IllegalArgumentException if the text is not valid JSON, or nested deeper than {@link
   *     #MAX_DEPTH}. The exception contains the position, but no part of the text
   */
  public static Json parse(String text) {
    Reader reader = new Reader(text);
    Json value = reader.value(1);
    reader.expectEnd();
    return value;
  }

  /** Returns a field of an object, or an empty value. */
  public Json at(String field) {
    return fields().getOrDefault(field, NONE);
  }

  /** Returns the fields of an object in their order, or an empty map if this is not an object. */
  // The cast is safe, because the parser creates only maps of this type.
  @SuppressWarnings("unchecked")
  public Map<String, Json> fields() {
    return value instanceof Map<?, ?> map ? (Map<String, Json>) map : Map.of();
  }

  /** Returns the elements of an array, or an empty list if this is not an array. */
  // The cast is safe, because the parser creates only lists of this type.
  @SuppressWarnings("unchecked")
  public List<Json> elements() {
    return value instanceof List<?> list ? (List<Json>) list : List.of();
  }

  /** Returns a number without its fraction, or empty if this is not a number. */
  public OptionalLong number() {
    return value instanceof Number number
        ? OptionalLong.of(number.longValue())
        : OptionalLong.empty();
  }

  /** Returns a string, or an empty string if this has another type. */
  public String text() {
    return value instanceof String text ? text : "";
  }

  /** Returns whether this is the value {@code true}. */
  public boolean isTrue() {
    return Boolean.TRUE.equals(value);
  }

  /** Returns whether the value exists and is not null. */
  public boolean exists() {
    return value != null;
  }

  /**
   * Returns the value if it has this type.
   *
   * @param type {@code Number}, {@code Boolean}, {@code String}, {@code Map} or {@code List}. Maps
   *     and lists contain {@code Json} values
   */
  public <T> Optional<T> as(Class<T> type) {
    return type.isInstance(value) ? Optional.of(type.cast(value)) : Optional.empty();
  }

  /** A recursive descent parser. */
  private static final class Reader {
    private final String text;
    private int at;
    private int values;

    Reader(String text) {
      this.text = text;
    }

    Json value(int depth) {
      if (++values > MAX_VALUES) {
        throw error("more than " + MAX_VALUES + " values");
      }
      if (depth > MAX_DEPTH) {
        throw error("nested deeper than " + MAX_DEPTH);
      }
      skipSpace();
      Json value =
          switch (peek()) {
            case '{' -> object(depth);
            case '[' -> array(depth);
            case '"' -> new Json(string());
            case 't' -> literal("true", new Json(true));
            case 'f' -> literal("false", new Json(false));
            case 'n' -> literal("null", NONE);
            default -> new Json(number());
          };
      skipSpace();
      return value;
    }

    void expectEnd() {
      if (at < text.length()) {
        throw error("text after the end of the value");
      }
    }

    private Json object(int depth) {
      Map<String, Json> fields = new LinkedHashMap<>();
      at++;
      skipSpace();
      if (!skipIf('}')) {
        do {
          skipSpace();
          if (peek() != '"') {
            throw error("expected the name of a field");
          }
          String name = string();
          skipSpace();
          expectNext(':');
          fields.put(name, value(depth + 1));
        } while (skipIf(','));
        expectNext('}');
      }
      return new Json(java.util.Collections.unmodifiableMap(fields));
    }

    private Json array(int depth) {
      List<Json> elements = new ArrayList<>();
      at++;
      skipSpace();
      if (!skipIf(']')) {
        do {
          elements.add(value(depth + 1));
        } while (skipIf(','));
        expectNext(']');
      }
      return new Json(List.copyOf(elements));
    }

    private String string() {
      at++;
      StringBuilder characters = new StringBuilder();
      while (!skipIf('"')) {
        char c = next();
        if (c < ' ') {
          throw error("a string contains a control character");
        }
        characters.append(c == '\\' ? escaped() : c);
      }
      return characters.toString();
    }

    private char escaped() {
      char c = next();
      return switch (c) {
        case '"', '\\', '/' -> c;
        case 'b' -> '\b';
        case 'f' -> '\f';
        case 'n' -> '\n';
        case 'r' -> '\r';
        case 't' -> '\t';
        case 'u' -> (char) ((hex() << 12) | (hex() << 8) | (hex() << 4) | hex());
        default -> throw error("invalid escape sequence");
      };
    }

    private int hex() {
      char c = next();
      int digit = c < 128 ? Character.digit(c, 16) : -1;
      if (digit < 0) {
        throw error("expected a hexadecimal digit");
      }
      return digit;
    }

    private Number number() {
      int start = at;
      skipIf('-');
      if (!skipIf('0')) {
        skipDigits();
      }
      boolean whole = true;
      if (at < text.length() && skipIf('.')) {
        whole = false;
        skipDigits();
      }
      if (at < text.length() && (text.charAt(at) == 'e' || text.charAt(at) == 'E')) {
        whole = false;
        at++;
        if (!skipIf('+')) {
          skipIf('-');
        }
        skipDigits();
      }
      if (at - start > MAX_DIGITS) {
        throw error("a number is too long");
      }
      String number = text.substring(start, at);
      if (whole && number.length() < 19) {
        return Long.valueOf(number);
      }
      return Double.valueOf(number);
    }

    private void skipDigits() {
      int start = at;
      while (at < text.length() && text.charAt(at) >= '0' && text.charAt(at) <= '9') {
        at++;
      }
      if (start == at) {
        throw error("expected a value");
      }
    }

    private Json literal(String literal, Json value) {
      if (!text.startsWith(literal, at)) {
        throw error("expected a value");
      }
      at += literal.length();
      return value;
    }

    private void skipSpace() {
      while (at < text.length() && " \t\r\n".indexOf(text.charAt(at)) >= 0) {
        at++;
      }
    }

    private char peek() {
      if (at == text.length()) {
        throw error("unexpected end of the text");
      }
      return text.charAt(at);
    }

    private char next() {
      char c = peek();
      at++;
      return c;
    }

    private boolean skipIf(char wanted) {
      boolean found = peek() == wanted;
      if (found) {
        at++;
      }
      return found;
    }

    private void expectNext(char wanted) {
      if (!skipIf(wanted)) {
        throw error("expected '" + wanted + "'");
      }
    }

    private IllegalArgumentException error(String why) {
      return new IllegalArgumentException("invalid JSON at character " + at + ": " + why);
    }
  }
}
