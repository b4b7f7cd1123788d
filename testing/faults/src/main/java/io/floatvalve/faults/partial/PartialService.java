package io.floatvalve.faults.partial;

import io.floatvalve.Delivery;
import io.floatvalve.Messaging;
import io.floatvalve.MessagingException;
import io.floatvalve.PublishOutcome;
import io.floatvalve.Publisher;
import io.floatvalve.faults.ledger.Ledger;
import io.floatvalve.faults.ledger.Messages;
import io.floatvalve.faults.run.ConsumerKind;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;

/** Makes the calls with which a service starts, one after the other. Thread-safe. */
final class PartialService<M extends Messaging> {
  private record Call(String name, List<Part> parts, Runnable action) {}

  final M messaging;
  private final Ledger ledger;
  private final Queue<Call> remaining = new ConcurrentLinkedQueue<>();
  private final Map<Part, Publisher<byte[]>> publishers = new ConcurrentHashMap<>();

  PartialService(
      PartialSetup<M> setup,
      ConsumerKind kind,
      Consumer<Delivery<byte[]>> handler,
      ExecutorService threads,
      Ledger ledger) {
    this.ledger = ledger;
    messaging = setup.connect();
    for (List<Part> parts : setup.consumers()) {
      for (Part part : parts) {
        add("declare", List.of(part), () -> setup.declare(messaging, part));
        add(
            "open",
            List.of(part),
            () -> publishers.put(part, setup.publisher(messaging, part).open()));
      }
      var builder = setup.consumer(messaging, parts).retryDelays(Duration.ofMillis(200));
      add("start", parts, () -> kind.start(builder, handler, threads));
    }
  }

  private void add(String name, List<Part> parts, Runnable action) {
    remaining.add(new Call(name, parts, action));
  }

  /** Makes the remaining calls. During the failure, those that need a failed part may throw. */
  void start(boolean duringFailure) {
    for (Call call : new ArrayList<>(remaining)) {
      try {
        call.action().run();
        remaining.remove(call);
      } catch (MessagingException e) {
        if (duringFailure && !call.parts().stream().allMatch(Part::healthy)) {
          ledger.count(call.name() + "() threw for a failed part");
        } else {
          ledger.violation(call.name() + "() threw for " + call.parts() + ": " + e);
        }
      }
    }
  }

  /** A plain client cannot subscribe to a list with a failed topic either. */
  boolean consumes(Part part) {
    return remaining.stream()
        .noneMatch(call -> call.name().equals("start") && call.parts().contains(part));
  }

  /** Completes with whether the broker has confirmed the message. */
  CompletableFuture<Boolean> publish(Part part, int number) {
    Publisher<byte[]> publisher = publishers.get(part);
    if (publisher == null) {
      return CompletableFuture.completedFuture(false);
    }
    return publisher
        .publishAsync(Messages.builder(number).build())
        .thenApply(outcome -> outcome instanceof PublishOutcome.Confirmed);
  }
}
