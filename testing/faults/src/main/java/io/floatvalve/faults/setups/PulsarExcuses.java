package io.floatvalve.faults.setups;

import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.setups.PulsarStored.Fate;
import io.floatvalve.testkit.PulsarFrame;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/**
 * Excuses a missing message only if a policy has deleted its newest copy, and Floatvalve has not
 * acknowledged that copy, held it until the end, or released it without a reason.
 *
 * @param stored everything that the topics have ever stored
 * @param frames the network traffic of Floatvalve
 * @param mayPassOn whether the subscription is Shared, and the consumer cannot see the policy
 * @param retriesReported whether a finding has named a harmful policy of the retry topic
 */
record PulsarExcuses(
    List<PulsarStored> stored,
    PulsarDeletions deletions,
    List<PulsarFrame> frames,
    List<Interruptions> instances,
    boolean mayPassOn,
    boolean retriesReported) {
  void judge(Ledger ledger) {
    for (int number : ledger.missing()) {
      stored.stream()
          .filter(each -> each.number() == number)
          .max(Comparator.comparingLong(PulsarStored::publishedMillis))
          .ifPresent(newest -> judge(newest, ledger));
    }
  }

  private void judge(PulsarStored message, Ledger ledger) {
    Fate fate = message.fateIn(frames, instances);
    Optional<String> policy = deletions.policyThatDeleted(message, stored);
    String text =
        "%s: %s, %s"
            .formatted(
                policy.orElse("no policy"),
                kind(message),
                fate.name().toLowerCase(Locale.ROOT).replace('_', ' '));
    if (policy.isPresent() && waitedAtTheBroker(fate)) {
      ledger.excuse(message.number(), text);
    } else if (policy.isPresent()
        && (fate == Fate.FAILED_OVER || (fate == Fate.PASSED_ON && mayPassOn))) {
      ledger.knownLimit(message.number(), text);
    } else {
      ledger.count("no excuse (" + text + ")");
    }
  }

  private static boolean waitedAtTheBroker(Fate fate) {
    return switch (fate) {
      case NOT_DELIVERED, INTERRUPTED, SENT_TO_A_CLOSED_CONSUMER -> true;
      case PASSED_ON, FAILED_OVER, RETURNED, HELD, ACKNOWLEDGED -> false;
    };
  }

  private String kind(PulsarStored message) {
    if (!message.topic().contains("-RETRY")) {
      return message.topic().contains("-dead") ? "dead letter" : "original";
    }
    for (PulsarFrame frame : frames) {
      if (frame instanceof PulsarFrame.SendReceipt ours && ours.entry().equals(message.entry())) {
        return retriesReported ? "reported retry" : "unreported retry";
      }
    }
    return "retry of the plain consumer";
  }
}
