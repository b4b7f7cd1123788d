package io.floatvalve.cli.internal.deadletters;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.Codec;
import io.floatvalve.DeadLetter;
import io.floatvalve.cli.internal.common.Terminal;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Formats the parts of a dead letter for the terminal, and matches them against the filters. Both
 * are in one class, because a reason that is copied from the output must work as {@code --reason}.
 */
final class DeadLetterText {
  private static final int MAX_TEXT = 300;
  private static final int END_OF_REASON = 100;

  /** A status or an error code tells two failures apart. Other numbers name a message. */
  private static final String CODE =
      "\\b(?i:status(?:[ _]?code)?|(?:error|response|http)[ _]?code|http(?:/[\\d.]{1,3})?|error"
          + "|sql ?state|returned|answered|responded(?: with)?)[ :=\\[(\"']{1,4}\\d{3,5}\\b"
          + "|\\b[45]\\d\\d (?=Bad |Unauthorized|Forbidden|Not Found|Conflict|Gone|Too Many"
          + "|Unprocessable|Request |Internal |Service |Gateway )";

  private static final Pattern NUMBER =
      Pattern.compile("(" + CODE + ")|\\p{XDigit}{8}(?:-\\p{XDigit}{4}){3}-\\p{XDigit}{12}|\\d+");

  private DeadLetterText() {}

  static String reason(DeadLetter letter) {
    return shown(letter.reason());
  }

  /**
   * Returns the reason with {@code #} in place of numbers and UUIDs, and without {@link
   * QuotedRows}.
   */
  static String pattern(DeadLetter letter) {
    return shown(withoutNumbers(QuotedRows.removeFrom(letter.reason()).orElse(letter.reason())));
  }

  /** Returns the name of a group whose reasons all equal that of this letter. */
  static String title(DeadLetter letter) {
    return QuotedRows.removeFrom(letter.reason()).isPresent() ? pattern(letter) : reason(letter);
  }

  private static String withoutNumbers(String reason) {
    return NUMBER
        .matcher(reason)
        .replaceAll(
            found -> found.group(1) == null ? "#" : Matcher.quoteReplacement(found.group()));
  }

  /** Keeps the end of a long reason too, because many name their subject there. */
  private static String shown(String reason) {
    if (reason.codePointCount(0, reason.length()) <= MAX_TEXT) {
      return reason.isEmpty() ? "no reason" : Terminal.safe(reason);
    }
    String end = reason.substring(reason.offsetByCodePoints(reason.length(), -END_OF_REASON));
    return Terminal.safe(reason, MAX_TEXT - END_OF_REASON) + Terminal.safe(end);
  }

  static String origin(DeadLetter letter) {
    return Terminal.safe(Objects.toString(letter.origin(), "an unknown origin"), MAX_TEXT);
  }

  static String group(String reason, String origin) {
    return reason + " (from " + origin + ")";
  }

  static boolean hasReason(DeadLetter letter, String text) {
    return letter.reason().contains(text)
        || Stream.of(reason(letter), pattern(letter))
            .anyMatch(
                shown ->
                    (letter.reason().isEmpty() ? shown.equals(text) : shown.contains(text))
                        || group(shown, origin(letter)).equals(text.strip()));
  }

  static boolean hasPayload(DeadLetter letter, String text) {
    return payload(letter).contains(text)
        || new String(letter.message().payload(), UTF_8).contains(text);
  }

  /** Reads gzip and charsets like a consumer. */
  private static String payload(DeadLetter letter) {
    try {
      return letter.message().isTombstone() ? "" : Codec.text().decode(letter.message());
    } catch (Exception e) {
      return new String(letter.message().payload(), UTF_8);
    }
  }

  /** Returns the application's ID of the message, and the one that Pulsar has given it. */
  static List<String> ids(DeadLetter letter) {
    Map<String, Object> headers = letter.message().headers();
    return Stream.of(
            letter.message().messageId(),
            headers.getOrDefault("x-floatvalve-origin-id", headers.get("ORIGIN_MESSAGE_ID")))
        .filter(Objects::nonNull)
        .map(String::valueOf)
        .toList();
  }

  /** Returns the time, origin, message ID, reason and payload, separated by tabs. */
  static String line(DeadLetter letter) {
    return String.join(
        "\t",
        Objects.toString(letter.failedAt(), "-"),
        origin(letter),
        Terminal.safe(ids(letter).stream().findFirst().orElse("-"), MAX_TEXT),
        reason(letter),
        Terminal.safe(payload(letter), MAX_TEXT));
  }

  static String counted(long count) {
    return count + (count == 1 ? " dead letter" : " dead letters");
  }
}
