package io.floatvalve.internal.rate;

import java.util.Locale;
import java.util.regex.Pattern;

/**
 * Recognises the error messages of a broker that report a rate limit or a quota, such as "too many
 * requests". These have no common error code, so the text is searched. A match causes the event
 * {@code THROTTLED}.
 */
public final class RateLimitErrors {
  private static final Pattern LIMIT =
      Pattern.compile(
          "\\b530\\b.*denied|too many requests|quota ?exceeded|exceeded.*quota|rate.?limit|throttl"
              + "|backlog quota",
          Pattern.DOTALL);

  private RateLimitErrors() {}

  /** Returns whether an error message of the broker reports a rate limit or a quota. */
  public static boolean isLimit(String words) {
    return LIMIT.matcher(words.toLowerCase(Locale.ROOT)).find();
  }
}
