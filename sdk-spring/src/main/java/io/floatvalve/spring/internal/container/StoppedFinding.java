package io.floatvalve.spring.internal.container;

import io.floatvalve.Health;
import io.floatvalve.Messaging;
import io.floatvalve.internal.BrokerMessaging;
import io.floatvalve.internal.event.Printable;
import java.util.Set;
import java.util.TreeSet;

/** Lets health say why a listener has stopped itself, which its closed consumers no longer can. */
final class StoppedFinding {
  private volatile Runnable removal = () -> {};

  void add(Messaging messaging, Set<String> queues, Throwable failure) {
    var finding =
        new Health.Finding(
            "listener-stopped",
            "listener of " + new TreeSet<>(queues),
            "the listener has stopped, and leaves its messages in the queue: "
                + Printable.describe(ReportedFailure.of(failure)),
            "remove the cause, then start the listener or the application again");
    if (messaging instanceof BrokerMessaging own) {
      own.addLimitation(finding);
      removal = () -> own.removeProblem(finding.code(), finding.source());
    }
  }

  void remove() {
    removal.run();
    removal = () -> {};
  }
}
