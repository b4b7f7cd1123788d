package shop;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import shop.CaseOutcome.Flow;
import shop.ListenerCase.Admin;
import shop.ListenerCase.User;

/** The application of a {@link ListenerCase} on one container. Its user is named like its queue. */
final class CaseRun {
  /** In a retry loop, two checks can miss a message: on its way out of the queue, and back. */
  private static final int EMPTY_CHECKS = 3;

  final CaseQueues queues;
  private final ListenerCase row;
  private final CaseListener listener;
  private final ListenerService service;
  private Flow flow = Flow.WAITING;
  private int received;
  private int emptyChecks;

  CaseRun(ListenerCase row, boolean switched, CaseBroker broker) {
    this.row = row;
    queues = new CaseQueues(row, broker);
    listener = new CaseListener(row.failure());
    service =
        new ListenerService(broker.node.port(), switched)
            .with(row.springProperties())
            .with(
                "queue=" + queues.name,
                "spring.rabbitmq.username=" + queues.name,
                "spring.rabbitmq.password=" + CaseBroker.PASSWORD,
                "floatvalve.defaults.consumer.retry-delays=1ms")
            .withBean(CaseListener.class, () -> listener)
            .customize(
                container -> {
                  container.setAfterReceivePostProcessors(listener::receive);
                  container.setReceiveTimeout(200); // for a quick stop
                });
    if (row.has(Admin.ADMIN_URI)) {
      service.with("floatvalve.admin-uri=" + broker.node.managementUrl());
    }
  }

  String permissions() {
    return row.has(User.ONLY_THIS_QUEUE) ? "^" + queues.name + "$" : ".*";
  }

  void start() {
    service.start();
  }

  /** Returns whether all good messages have been handled and acknowledged. */
  boolean checkFlow(Map<String, Integer> unacknowledged) throws IOException {
    if (flow != Flow.ACKNOWLEDGED && listener.handled.containsAll(CaseQueues.GOOD)) {
      flow = remaining(unacknowledged) <= 1 ? Flow.ACKNOWLEDGED : Flow.UNACKNOWLEDGED;
    }
    return flow == Flow.ACKNOWLEDGED;
  }

  /** Returns whether nothing is left to deliver or to acknowledge. */
  boolean checkEnd(Map<String, Integer> unacknowledged) throws IOException {
    int now = listener.received.get();
    if (now != received) {
      received = now;
      emptyChecks = 0;
    }
    if (!hasEnded()) {
      emptyChecks = remaining(unacknowledged) == 0 ? emptyChecks + 1 : 0;
      if (emptyChecks > 0) {
        queues.awaitRejections();
      }
    }
    return hasEnded();
  }

  private boolean hasEnded() {
    return emptyChecks == EMPTY_CHECKS;
  }

  private long remaining(Map<String, Integer> unacknowledged) throws IOException {
    return unacknowledged.getOrDefault(queues.name, 0) + queues.ready();
  }

  CaseOutcome outcome(List<String> queuesOfBroker) throws IOException {
    return new CaseOutcome(
        service.floatvalveConsumes(queues.name),
        flow,
        hasEnded(),
        List.copyOf(listener.handled),
        queues.takeAll(queuesOfBroker),
        SeenHeaders.of(listener.goodCalls, queues.name),
        SeenHeaders.of(listener.badCalls, queues.name));
  }

  void stop() {
    service.close();
  }
}
