package io.floatvalve.benchmarks.quota;

import java.util.Arrays;
import java.util.Set;
import java.util.TreeSet;

/**
 * What one or more publishing loops have seen.
 *
 * @param confirmedInTime the confirms that arrived while the loop ran
 * @param findingMillis when the last loop first saw {@code publishing-throttled}, or {@link #NEVER}
 * @param findings the codes of all findings
 */
record Counts(
    long confirmedInTime,
    long confirmed,
    long unknown,
    long notSent,
    long findingMillis,
    Set<String> findings) {
  static final long NEVER = Long.MAX_VALUE;

  Counts plus(Counts other) {
    Set<String> all = new TreeSet<>(findings);
    all.addAll(other.findings);
    return new Counts(
        confirmedInTime + other.confirmedInTime,
        confirmed + other.confirmed,
        unknown + other.unknown,
        notSent + other.notSent,
        Math.max(findingMillis, other.findingMillis),
        all);
  }

  String toLine() {
    return "%s %s %s %s %s %s"
        .formatted(
            confirmedInTime,
            confirmed,
            unknown,
            notSent,
            findingMillis,
            String.join(" ", findings));
  }

  static Counts ofLine(String line) {
    String[] words = line.strip().split(" ", -1);
    long[] numbers = Arrays.stream(words, 0, 5).mapToLong(Long::parseLong).toArray();
    Set<String> codes = new TreeSet<>(Arrays.asList(words).subList(5, words.length));
    return new Counts(numbers[0], numbers[1], numbers[2], numbers[3], numbers[4], codes);
  }
}
