package io.floatvalve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.floatvalve.DeadLetter;
import java.io.PrintWriter;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * Counts dead letters by reason and origin. Reasons that differ only in numbers or IDs form one
 * group.
 */
final class DeadLetterSummary {
  private static final int MAX_GROUPS = 1_000;
  private static final int MAX_TEXT = 300;
  private static final Pattern ID =
      Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}|\\d+");

  private final Map<List<String>, Group> groups = new LinkedHashMap<>();
  private long ungrouped;

  private static final class Group {
    private final String origin;
    private String reason;
    private long count;

    Group(String reason, String origin) {
      this.reason = reason;
      this.origin = origin;
    }
  }

  void add(DeadLetter letter) {
    String reason = reason(letter.reason());
    String pattern = reason(ID.matcher(letter.reason()).replaceAll("#"));
    List<String> key = List.of(pattern, origin(letter));
    if (groups.size() == MAX_GROUPS && !groups.containsKey(key)) {
      ungrouped++;
      return;
    }
    Group group = groups.computeIfAbsent(key, unused -> new Group(reason, origin(letter)));
    group.count++;
    if (!group.reason.equals(reason)) {
      group.reason = pattern;
    }
  }

  void print(PrintWriter out) {
    groups.values().stream()
        .sorted(Comparator.comparingLong(group -> -group.count))
        .forEach(
            group -> out.printf("%7s  %s (from %s)%n", group.count, group.reason, group.origin));
    if (ungrouped > 0) {
      out.printf("%7s  with other reasons%n", ungrouped);
    }
  }

  /** Returns the time, origin, message ID, reason and payload, separated by tabs. */
  static String line(DeadLetter letter) {
    return String.join(
        "\t",
        Objects.toString(letter.failedAt(), "-"),
        origin(letter),
        Terminal.safe(Objects.toString(letter.message().messageId(), "-"), MAX_TEXT),
        reason(letter.reason()),
        Terminal.safe(new String(letter.message().payload(), UTF_8), MAX_TEXT));
  }

  private static String reason(String text) {
    return text.isEmpty() ? "no reason" : Terminal.safe(text, MAX_TEXT);
  }

  private static String origin(DeadLetter letter) {
    return Terminal.safe(Objects.toString(letter.origin(), "an unknown origin"), MAX_TEXT);
  }
}
