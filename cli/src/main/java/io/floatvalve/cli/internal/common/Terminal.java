package io.floatvalve.cli.internal.common;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.charset.Charset;
import java.util.Locale;

/**
 * Escapes text from messages, brokers and files before it is printed, so that it cannot move the
 * cursor, add lines or reorder a line.
 */
public final class Terminal {
  private Terminal() {}

  /** Returns the charset of the output. ASCII usually means only that no locale is set. */
  public static Charset charset() {
    return Charset.defaultCharset().equals(US_ASCII) ? UTF_8 : Charset.defaultCharset();
  }

  /** Returns whether the output is UTF-8, and the shell expects no other charset. */
  public static boolean isUtf8() {
    return charset().equals(UTF_8)
        && System.getProperty("native.encoding", "").matches("UTF-8|US-ASCII|ANSI_X3.4-1968");
  }

  /** Returns the text as one line, with visible escapes for control and format characters. */
  public static String safe(String text) {
    StringBuilder safe = new StringBuilder();
    text.codePoints().forEach(c -> safe.append(isInvisible(c) ? escape(c) : Character.toString(c)));
    return safe.toString();
  }

  /** Like {@link #safe(String)}, but replaces everything after {@code limit} characters by dots. */
  public static String safe(String text, int limit) {
    return text.codePointCount(0, text.length()) <= limit
        ? safe(text)
        : safe(text.substring(0, text.offsetByCodePoints(0, limit))) + "...";
  }

  public static boolean isInvisible(int c) {
    return switch (Character.getType(c)) {
      case Character.CONTROL,
          Character.FORMAT,
          Character.SURROGATE,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR ->
          true;
      default -> false;
    };
  }

  private static String escape(int c) {
    return switch (c) {
      case '\n' -> "\\n";
      case '\r' -> "\\r";
      case '\t' -> "\\t";
      default -> String.format(Locale.ROOT, "\\u%04x", c);
    };
  }
}
