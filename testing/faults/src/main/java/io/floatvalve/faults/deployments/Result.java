package io.floatvalve.faults.deployments;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Violation;
import java.time.Duration;
import java.util.List;

/**
 * What a deployment has done to the messages of one client.
 *
 * @param dropped the unhandled messages that have reached the delivery limit
 * @param stuck the messages that stayed at the broker while all instances were idle
 * @param starved whether one instance stayed idle while the broker had messages for it
 */
record Result(
    List<Integer> dropped,
    List<Integer> overtaken,
    List<Integer> stuck,
    boolean starved,
    Duration longestPause) {
  static final Duration MAX_WAIT = Duration.ofSeconds(10);

  Result inOrder() {
    return new Result(dropped, List.of(), stuck, starved, longestPause);
  }

  /** Records a violation for each kind of harm that exceeds that of the plain client. */
  void judge(Result plain, int documentedDrops, Ledger ledger) {
    if (dropped.size() <= plain.dropped.size()) {
      dropped.forEach(number -> ledger.excuse(number, "the plain client lost at least as many"));
    } else if (dropped.size() <= documentedDrops) {
      dropped.forEach(number -> ledger.knownLimit(number, "the prefetch in a restart loop"));
    }
    if (overtaken.size() > plain.overtaken.size()) {
      overtaken.forEach(number -> ledger.judge(number, Violation.OVERTAKEN, true));
    }
    if (stuck.size() > plain.stuck.size()) {
      stuck.forEach(number -> ledger.judge(number, Violation.STUCK, true));
    }
    if (starved && !plain.starved) {
      ledger.violation("an instance stayed idle while the broker had messages for it");
    }
    if (longestPause.compareTo(MAX_WAIT) >= 0 && longestPause.compareTo(plain.longestPause) > 0) {
      ledger.violation(
          "a message waited " + longestPause.toSeconds() + " s while all instances were idle");
    }
  }

  /** Adds the figures to the report, with a suffix that names the client. */
  void count(String client, Ledger ledger) {
    ledger.count("dropped" + client, dropped.size());
    ledger.count("overtaken" + client, overtaken.size());
    ledger.count("stuck" + client, stuck.size());
    ledger.count("left an instance idle" + client, starved ? 1 : 0);
    ledger.count(Ledger.LONGEST + "pause in ms" + client, (int) longestPause.toMillis());
  }
}
