package io.floatvalve.cli;

import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;

/** An incident as {@link Logs#output} has it. The start is in seconds since the epoch. */
record ListedIncident(long start, String length, String where, String measured, String cause) {
  private static final Pattern LINES =
      Pattern.compile(
          "(?m)^\\d+\\. (\\S+) (\\S+) UTC, for (.*?): (.*)\\R cause: (.*)\\R measured: (.*)");

  static List<ListedIncident> in(String output) {
    return LINES
        .matcher(output)
        .results()
        .map(
            each ->
                new ListedIncident(
                    Instant.parse(each.group(1) + "T" + each.group(2) + "Z").getEpochSecond(),
                    each.group(3),
                    each.group(4),
                    each.group(6),
                    each.group(5)))
        .toList();
  }
}
