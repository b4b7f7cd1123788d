package shop;

import static shop.CaseOutcome.LOSS;
import static shop.CaseOutcome.STANDSTILL;
import static shop.ListenerCase.Broker.IN_ALARM;
import static shop.ListenerCase.DeadLetters.NONE;
import static shop.ListenerCase.Failure.ALWAYS;
import static shop.ListenerCase.Failure.BOOTS_RETRY;
import static shop.ListenerCase.Failure.ONCE;
import static shop.ListenerCase.Failure.UNCONVERTIBLE;
import static shop.ListenerCase.QueueKind.CLASSIC;
import static shop.ListenerCase.QueueKind.EXPIRING_QUORUM;
import static shop.ListenerCase.QueueKind.QUORUM;
import static shop.ListenerCase.User.ALL_PERMISSIONS;

import java.util.List;

/** What a switched listener still does wrong. Remove an entry together with its fault. */
final class ListenerFaults {
  static final List<KnownDifference> ALL =
      List.of(
          new KnownDifference(
              "QUEUE.dead takes a message away from the dead-letter exchange of a policy",
              row -> row.getsDeadLetterQueue() && row.hasPolicy() && !row.has(ONCE),
              "bad message ends: QUEUE.dead instead of (QUEUE.parked|handled|lost)"
                  + "|calls for the bad message: (0 instead of 1|1 instead of 3|3 instead of 7|5 instead of 21)"),
          new KnownDifference(
              "A retry does not raise x-delivery-count",
              row -> row.getsDeadLetterQueue() && row.has(ONCE, ALWAYS),
              "header x-delivery-count: missing instead of 1"),
          new KnownDifference(
              "QUEUE.dead is created before there is a dead letter",
              row -> row.getsDeadLetterQueue() && row.has(ONCE),
              "unused queues: \\[QUEUE.dead] instead of \\[]"),
          new KnownDifference(
              "In an alarm, good messages wait behind one that moves to QUEUE.dead",
              row -> row.getsDeadLetterQueue() && row.has(IN_ALARM) && !row.has(ONCE),
              STANDSTILL),
          new KnownDifference(
              "A quorum queue that expires gets a QUEUE.dead, which stays",
              row -> row.hasAll(EXPIRING_QUORUM, NONE, ALL_PERMISSIONS) && !row.has(ONCE),
              "bad message ends: QUEUE.dead instead of lost|calls for the bad message: 5 instead of 21"),
          new KnownDifference(
              "A classic queue loses a message that cannot be converted",
              row -> row.hasAll(CLASSIC, NONE, ALL_PERMISSIONS) && row.isUnconvertible(),
              LOSS),
          new KnownDifference(
              "A classic queue loses a message after the last of Boot's retries",
              row -> row.hasAll(CLASSIC, NONE, ALL_PERMISSIONS, BOOTS_RETRY),
              LOSS),
          new KnownDifference(
              "A message that cannot be converted is acknowledged when a retry loop brings it back",
              row ->
                  row.has(CLASSIC, QUORUM)
                      && row.hasLoop()
                      && row.has(UNCONVERTIBLE)
                      && !row.getsDeadLetterQueue(),
              LOSS),
          new KnownDifference(
              "A message that reaches the delivery limit in a retry loop is deleted as a cycle",
              row -> row.hasAll(QUORUM, ALWAYS) && row.hasLoop() && !row.getsDeadLetterQueue(),
              LOSS));

  private ListenerFaults() {}
}
