package io.floatvalve.internal.base;

import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The signs by which Spring's web servers recognise that their own client has gone. They ignore an
 * exception that has one, and so answer a failed request with 200 (spring-framework issue 34481).
 */
public final class DisconnectSigns {
  private static final int MAX_CAUSES = 100;
  private static final Pattern PHRASE = Pattern.compile("(?i)(connection) reset|(broken) pipe");
  private static final Pattern TYPE = Pattern.compile("(EOF|Eof|Aborted)Exception");

  private DisconnectSigns() {}

  /** Says the same in other words. */
  public static @Nullable String reword(@Nullable String text) {
    return text == null
        ? null
        : PHRASE
            .matcher(text)
            .replaceAll(found -> found.group(1) == null ? "$2 connection" : "$1 was reset");
  }

  /** Spring looks at the type of each cause, and at the text of the last one. */
  public static boolean areIn(@Nullable Throwable failure) {
    try {
      Throwable each = failure;
      for (int depth = 0; each != null && depth < MAX_CAUSES; depth++) {
        Throwable next = each.getCause();
        if (TYPE.matcher(each.getClass().getSimpleName()).matches()
            || (next == null && PHRASE.matcher(String.valueOf(each.getMessage())).find())) {
          return true;
        }
        each = next;
      }
      return false;
    } catch (Throwable e) { // the methods of the application's exceptions can throw anything
      return false;
    }
  }
}
