package io.floatvalve.cli.internal.deadletters;

import io.floatvalve.DeadLetter;
import java.io.PrintWriter;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Counts dead letters by reason and origin. Reasons that differ only in numbers, IDs or the rows of
 * a database form one group.
 *
 * <p>Status codes such as {@code HTTP 503} keep their own groups.
 */
final class DeadLetterSummary {
  private static final int MAX_GROUPS = 1_000;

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
    String reason = DeadLetterText.title(letter);
    String pattern = DeadLetterText.pattern(letter);
    List<String> key = List.of(pattern, DeadLetterText.origin(letter));
    if (groups.size() == MAX_GROUPS && !groups.containsKey(key)) {
      ungrouped++;
      return;
    }
    Group group =
        groups.computeIfAbsent(key, unused -> new Group(reason, DeadLetterText.origin(letter)));
    group.count++;
    if (!group.reason.equals(reason)) {
      group.reason = pattern;
    }
  }

  long count() {
    return ungrouped + groups.values().stream().mapToLong(group -> group.count).sum();
  }

  void print(PrintWriter out) {
    groups.values().stream()
        .sorted(Comparator.comparingLong(group -> -group.count))
        .forEach(
            group ->
                out.printf(
                    "%7s  %s%n", group.count, DeadLetterText.group(group.reason, group.origin)));
    if (ungrouped > 0) {
      out.printf("%7s  with other reasons%n", ungrouped);
    }
  }
}
