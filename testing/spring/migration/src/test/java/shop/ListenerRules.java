package shop;

import static shop.CaseOutcome.LOSS;
import static shop.ListenerCase.DeadLetters.NONE;
import static shop.ListenerCase.Failure.ALWAYS;
import static shop.ListenerCase.Failure.BOOTS_RETRY;
import static shop.ListenerCase.Failure.ONCE;
import static shop.ListenerCase.QueueKind.AUTO_DELETE;
import static shop.ListenerCase.QueueKind.CLASSIC;
import static shop.ListenerCase.QueueKind.QUORUM;
import static shop.ListenerCase.User.ALL_PERMISSIONS;
import static shop.ListenerCase.User.ONLY_THIS_QUEUE;

import java.util.List;

/** What a switched listener does on purpose, with the words of docs/from-spring-rabbit.md. */
final class ListenerRules {
  static final List<KnownDifference> ALL =
      List.of(
          new KnownDifference(
              "It is anonymous, exclusive or auto-delete.",
              row -> row.has(AUTO_DELETE),
              "runs on Floatvalve: false instead of true"),
          new KnownDifference(
              "The consumer tag of a message is the listener's ID",
              row -> !row.has(AUTO_DELETE),
              "header amqp_consumerTag: listener instead of generated"),
          new KnownDifference(
              "So if it has no dead-letter exchange, its listener gets `orders.dead` even without that property",
              row -> row.hasAll(QUORUM, NONE, ALL_PERMISSIONS) && !row.has(ONCE),
              "bad message ends: QUEUE.dead instead of lost"),
          new KnownDifference(
              "is tried again after 1, 2, 4 and 8 seconds, and then moves to `orders.dead`",
              row -> row.hasAll(QUORUM, NONE, ALL_PERMISSIONS, ALWAYS),
              "calls for the bad message: 5 instead of 21"),
          new KnownDifference(
              "If your user may not use `orders.dead`, the listener logs a warning and requeues as in Spring, so the broker can still delete those messages.",
              row -> row.hasAll(QUORUM, NONE, ONLY_THIS_QUEUE, ALWAYS),
              LOSS),
          new KnownDifference(
              "Spring drops a message that it cannot convert, unless the queue has a dead-letter exchange.",
              row ->
                  row.has(CLASSIC, QUORUM)
                      && row.hasAll(NONE, ONLY_THIS_QUEUE)
                      && row.isUnconvertible(),
              LOSS),
          new KnownDifference(
              "Spring still decides whether a failed message is [requeued or rejected]",
              row -> row.has(CLASSIC, QUORUM) && row.hasAll(NONE, ONLY_THIS_QUEUE, BOOTS_RETRY),
              LOSS));

  private ListenerRules() {}
}
