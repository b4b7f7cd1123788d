package io.floatvalve.internal.latencylog;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Remembers when findings began and ended, until the log is written. A finding that lasts gets a
 * line in each interval. So no line depends on another one, which may be in a deleted file, and the
 * log of a killed process shows how long its findings lasted. Not thread-safe.
 *
 * <p>A lasting finding takes about 0.8 MB of the log in a day.
 */
final class FindingTimes {
  private record Ended(String finding, long beganMillis, long endedMillis) {}

  private final Map<String, Long> beganMillis = new LinkedHashMap<>();
  private final List<Ended> ended = new ArrayList<>();

  void update(Set<String> current, long nowMillis) {
    beganMillis.replaceAll((finding, began) -> Math.min(began, nowMillis)); // a clock was set back
    beganMillis.forEach(
        (finding, began) -> {
          if (!current.contains(finding)) {
            ended.add(new Ended(finding, began, nowMillis));
          }
        });
    beganMillis.keySet().retainAll(current);
    current.forEach(finding -> beganMillis.putIfAbsent(finding, nowMillis));
  }

  /** Adds the findings that have ended since the last call, and those that last. */
  void writeTo(LogLines lines, long nowMillis) {
    ended.forEach(
        each -> lines.addFinding(each.finding, each.beganMillis, "ended", each.endedMillis));
    ended.clear();
    beganMillis.forEach(
        (finding, began) ->
            lines.addFinding(finding, Math.min(began, nowMillis), "lasts", nowMillis));
  }
}
