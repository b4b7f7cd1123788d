package io.floatvalve.cli.internal.deadletters;

import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Removes the data that a database quotes in an error, and keeps the names of its constraints and
 * columns. For example, {@code Duplicate entry 'Ada' for key 'name' (wrapped in ...)} becomes
 * {@code Duplicate entry '*' for key 'name' *}.
 *
 * <p>The placeholder is not {@code #}, because a filter with {@code '#'} must select only numbers.
 * The result always ends with one, so that it is not the beginning of another result.
 */
final class QuotedRows {
  /** Databases do not escape the quotes in a value, so only the text behind it shows its end. */
  private static final Pattern VALUE =
      Pattern.compile(
          String.join(
              "|",
              between("Duplicate entry '", "' for key "),
              between("ncorrect \\w{1,20} value: '", "'(?: for |$|])"),
              between("invalid input (?:syntax|value) for [^:]{1,80}: \"", "\"(?:$|[]\\n;]|  )"),
              between("Batch entry ", " was aborted: ")),
          Pattern.DOTALL);

  /** PostgreSQL's driver translates labels such as "Detail". A colon would announce a list. */
  private static final Pattern DETAIL =
      Pattern.compile("(?<!:)\\n(?:  (?!\\p{Ll})\\p{L}{1,20}\\h?[:\\uff1a]|DETAIL:)");

  /**
   * PostgreSQL begins an error with a word such as ERROR or FEHLER. Other errors keep their
   * details.
   */
  private static final Pattern SEVERITY = Pattern.compile("PSQLException|\\p{Lu}{4}: ");

  private static final String WRAPPER = " (wrapped in ";

  private QuotedRows() {}

  private static String between(String before, String after) {
    return "(" + before + ").{0,1000}?(?=" + after + ")";
  }

  /** Returns nothing if the reason quotes no data. */
  static Optional<String> removeFrom(String reason) {
    // A wrapper repeats the error, and is often truncated in the middle of a value.
    int wrapper = reason.indexOf(WRAPPER);
    String error = wrapper < 0 ? reason : reason.substring(0, wrapper);
    String masked = VALUE.matcher(error).replaceAll("$1$2$3$4*");
    Matcher detail = DETAIL.matcher(masked);
    if (detail.find() && SEVERITY.matcher(masked).region(0, detail.start()).find()) {
      return Optional.of(masked.substring(0, detail.start()) + " *");
    }
    return masked.equals(error) ? Optional.empty() : Optional.of(masked + " *");
  }
}
