package shop;

import static shop.CaseOutcome.LOSS;
import static shop.ListenerCase.DeadLetters.NONE;
import static shop.ListenerCase.Failure.ALWAYS;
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
              "its queue is anonymous, exclusive or auto-delete",
              row -> row.has(AUTO_DELETE),
              "runs on Floatvalve: false instead of true"),
          new KnownDifference(
              "The consumer tag of a message is the listener's ID",
              row -> !row.has(AUTO_DELETE),
              "header amqp_consumerTag: listener instead of generated"),
          new KnownDifference(
              "A switched listener of `orders` keeps a copy of such messages in `orders.dead`",
              row -> row.copiesBeforeRejecting() && row.has(NONE),
              "bad message ends: QUEUE.dead instead of lost"),
          new KnownDifference(
              "is tried again after 1, 2, 4 and 8 seconds, and then copied and rejected",
              row -> row.retriesInMemory() && row.has(ALWAYS),
              "calls for the bad message: (5|26) instead of 21"),
          new KnownDifference(
              "Otherwise, the listener retries as in the table",
              row -> row.retriesInMemory() && row.has(ALWAYS) && row.hasLoop(),
              "header (x-death|x-(first|last)-death-.*|x-delivery-count|amqp_redelivered|amqp_receivedExchange|amqp_retryCount): .*"),
          new KnownDifference(
              "the messages that reach that exchange also have copies in `orders.dead`",
              row -> row.copiesBeforeRejecting() && row.hasPolicy(),
              "bad message ends: (QUEUE.dead and QUEUE.parked instead of QUEUE.parked"
                  + "|handled and QUEUE.dead instead of (handled|lost)"
                  + "|QUEUE.dead and QUEUE.dead instead of lost)"),
          new KnownDifference(
              "That message is copied even if the queue has a dead-letter exchange.",
              row ->
                  row.isAcknowledgedBySpring()
                      && row.has(ALL_PERMISSIONS)
                      && !row.hasUnseenPolicy(),
              "bad message ends: QUEUE.dead instead of lost"),
          new KnownDifference(
              "there are no retries either, so the same messages are lost as in Spring",
              row -> row.has(ONLY_THIS_QUEUE) && needsCopy(row),
              LOSS),
          new KnownDifference(
              "RabbitMQ deletes a message that returns only because of the delivery limit, as a cycle",
              row -> row.hasAll(QUORUM, ALWAYS) && row.hasLoop() && !row.retriesInMemory(),
              LOSS));

  private static boolean needsCopy(ListenerCase row) {
    return row.isAcknowledgedBySpring()
        || row.hasAll(QUORUM, NONE, ALWAYS)
        || (row.has(CLASSIC, QUORUM) && row.has(NONE) && row.isRejectedBySpring());
  }

  private ListenerRules() {}
}
