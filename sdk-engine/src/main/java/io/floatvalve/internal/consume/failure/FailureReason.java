package io.floatvalve.internal.consume.failure;

import io.floatvalve.internal.event.Printable;
import org.jspecify.annotations.Nullable;

/**
 * Turns an exception into the reason that is logged, and stored in a header of a retry or dead
 * letter. Long reasons are truncated, so the most useful part comes first: the JSON field that
 * could not be read, then the root cause, then the exception that wraps it.
 *
 * <p>For example: {@code field items[0].price: java.lang.NumberFormatException: … (wrapped in …)}.
 */
public final class FailureReason {
  private static final int MAX_CAUSES = 16;

  /** Jackson ends its messages with the path, such as {@code shop.Order["items"]->…[0]}. */
  private static final String PATH = "(through reference chain: ";

  private FailureReason() {}

  /** Returns the JSON field if there is one, the root cause, and the exception. Never throws. */
  public static String of(Throwable failure) {
    String outer = text(failure);
    String root = outer;
    String field = field(outer);
    Throwable cause = causeOf(failure);
    for (int depth = 0; cause != null && depth < MAX_CAUSES; depth++, cause = causeOf(cause)) {
      root = text(cause);
      field = field.isEmpty() ? field(root) : field;
    }
    String prefix = field.isEmpty() ? "" : "field " + field + ": ";
    if (root.equals(outer)) {
      return prefix + outer;
    }
    String wrapper = failure.getClass().getName();
    return prefix
        + root
        + " (wrapped in "
        + (outer.equals(wrapper + ": " + root) ? wrapper : outer)
        + ")";
  }

  /** The application's {@code toString} can return null. */
  private static String text(Throwable failure) {
    return String.valueOf(Printable.describeRaw(failure));
  }

  private static @Nullable Throwable causeOf(Throwable failure) {
    try {
      return failure.getCause();
    } catch (Throwable e) { // the class of the exception can belong to the application
      return null;
    }
  }

  /** Returns a path such as {@code items[0].price}, or an empty string. */
  private static String field(String text) {
    int start = text.lastIndexOf(PATH);
    if (start < 0) {
      return "";
    }
    StringBuilder path = new StringBuilder();
    for (String step : text.substring(start + PATH.length()).split("->", -1)) {
      int name = step.indexOf("[\"");
      int end = step.lastIndexOf(']');
      int index = step.lastIndexOf('[');
      if (name >= 0 && end > name + 2) {
        path.append(path.isEmpty() ? "" : ".").append(step, name + 2, end - 1);
      } else if (index >= 0 && end > index) {
        path.append(step, index, end + 1);
      }
    }
    return path.toString();
  }
}
