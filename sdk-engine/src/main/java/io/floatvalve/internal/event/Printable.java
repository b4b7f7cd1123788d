package io.floatvalve.internal.event;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Escapes text that comes from the broker or from messages, so that it cannot forge log lines or
 * control a terminal.
 */
public final class Printable {
  private static final int MAX_CAUSES = 16;
  private static final int MAX_COPIES = 100;
  private static final int SHORT_LENGTH = 100;

  /** An indented line cannot pass for a log entry. Jackson and PostgreSQL's driver write them. */
  private static final Pattern HARMLESS_LINE_FEED = Pattern.compile("\\n(?:[ \\t]+|\\z)");

  private Printable() {}

  /** Escapes control characters and line separators: a line feed becomes {@code \n}. */
  public static String text(String text) {
    return escape(text, false);
  }

  /** Like {@link #text}, but cuts the text after 100 characters. */
  public static String shortText(String text) {
    return text.codePointCount(0, text.length()) <= SHORT_LENGTH
        ? text(text)
        : text(text.substring(0, text.offsetByCodePoints(0, SHORT_LENGTH))) + "...";
  }

  /** Like {@link #text}, but keeps line feeds. */
  public static String lines(String text) {
    return escape(text, true);
  }

  /**
   * Makes an exception safe for the log, because its text often contains data of a received
   * message. If the exception and its causes need no escaping apart from indented lines and a final
   * line feed, returns the exception itself. Otherwise returns a copy with escaped texts and the
   * same stack traces.
   */
  public static @Nullable Throwable cause(@Nullable Throwable cause) {
    return cause == null || isPrintable(cause, 0)
        ? cause
        : new PrintableCopy(cause, MAX_CAUSES, Collections.newSetFromMap(new IdentityHashMap<>()));
  }

  private static boolean isPrintable(Throwable cause, int depth) {
    try {
      String text = HARMLESS_LINE_FEED.matcher(cause.toString()).replaceAll("");
      if (depth > MAX_CAUSES || !text(text).equals(text)) {
        return false;
      }
      for (Throwable each : cause.getSuppressed()) {
        if (!isPrintable(each, depth + 1)) {
          return false;
        }
      }
      Throwable next = cause.getCause();
      return next == null || isPrintable(next, depth + 1);
    } catch (Throwable e) {
      // The class of the exception can belong to the application, so its methods can throw
      // anything.
      return false;
    }
  }

  /** Returns the class name and the message of an exception, escaped for the log. Never throws. */
  public static String describe(Throwable cause) {
    return text(describeRaw(cause));
  }

  /** Like {@link #describe}, but without escaping. */
  public static String describeRaw(Throwable cause) {
    try {
      return String.valueOf(cause);
    } catch (Throwable e) {
      // The class of the exception can belong to the application, so its methods can throw
      // anything.
      return cause.getClass().getName();
    }
  }

  private static final class PrintableCopy extends Throwable {
    private static final long serialVersionUID = 1;

    PrintableCopy(Throwable original, int depth, Set<Throwable> suppressed) {
      super(describe(original), copyOfCause(original, depth, suppressed));
      try {
        setStackTrace(original.getStackTrace());
      } catch (Throwable e) {
        // The class of the exception can belong to the application, so its methods can throw
        // anything.
        setStackTrace(new StackTraceElement[0]);
      }
      for (Throwable each : original.getSuppressed()) {
        // Exceptions can suppress each other.
        if (depth > 0 && suppressed.size() < MAX_COPIES && suppressed.add(each)) {
          addSuppressed(new PrintableCopy(each, depth - 1, suppressed));
        }
      }
    }

    private static @Nullable Throwable copyOfCause(
        Throwable original, int depth, Set<Throwable> suppressed) {
      try {
        Throwable cause = original.getCause();
        return cause == null || depth == 0 ? null : new PrintableCopy(cause, depth - 1, suppressed);
      } catch (Throwable e) {
        // The class of the exception can belong to the application, so its methods can throw
        // anything.
        return null;
      }
    }
  }

  private static String escape(String text, boolean lineFeeds) {
    if (text.codePoints().noneMatch(c -> isUnsafe(c, lineFeeds))) {
      return text;
    }
    StringBuilder safe = new StringBuilder(text.length() + 16);
    for (int c : text.codePoints().toArray()) {
      if (!isUnsafe(c, lineFeeds)) {
        safe.appendCodePoint(c);
      } else if (c == '\n') {
        safe.append("\\n");
      } else if (c == '\t') {
        safe.append("\\t");
      } else {
        safe.append(String.format(Locale.ROOT, "\\u%04x", c));
      }
    }
    return safe.toString();
  }

  private static boolean isUnsafe(int c, boolean lineFeeds) {
    if (c == '\n') {
      return !lineFeeds;
    }
    // ISO controls are U+0000 to U+001F and U+007F to U+009F. Format characters include U+202E,
    // which reverses the direction of the text.
    return Character.isISOControl(c)
        || Character.getType(c) == Character.LINE_SEPARATOR
        || Character.getType(c) == Character.PARAGRAPH_SEPARATOR
        || Character.getType(c) == Character.FORMAT;
  }
}
