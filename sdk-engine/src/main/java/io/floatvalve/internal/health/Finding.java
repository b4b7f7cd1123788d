package io.floatvalve.internal.health;

import io.floatvalve.Health;
import java.util.List;
import java.util.stream.Stream;

/**
 * A problem of a publisher or consumer. Its texts contain no payloads, keys or secrets.
 *
 * @param code the name that alerts use, such as {@code handler-slow}
 * @param what the problem with its most important numbers
 * @param evidence further measurements; at least one line. An indented line continues the one
 *     before it
 * @param remedy how to solve the problem
 * @param key the key whose messages wait, or empty. Only {@code Messaging.explain} shows it
 */
public record Finding(String code, String what, List<String> evidence, String remedy, String key) {
  public Finding(String code, String what, List<String> evidence, String remedy) {
    this(code, what, evidence, remedy, "");
  }

  Finding withEvidence(List<String> more) {
    return new Finding(
        code, what, Stream.concat(evidence.stream(), more.stream()).toList(), remedy, key);
  }

  /** Converts this finding to the public type. {@code source} names the publisher or consumer. */
  Health.Finding toHealth(String source) {
    return new Health.Finding(
        code, source, what + " (" + String.join("; ", evidence) + ")", remedy);
  }
}
